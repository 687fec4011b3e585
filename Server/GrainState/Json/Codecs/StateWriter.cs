using System.Globalization;
using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Writes one state. It numbers the objects as Json.NET does, and collects what the JSON loses.</summary>
internal sealed class StateWriter : IReferenceResolver
{
    private const int MostKeptBytes = 256 << 10;

    [ThreadStatic] private static StateWriter? s_idle;

    private readonly Dictionary<object, int> _ids = new(ReferenceEqualityComparer.Instance);
    private readonly List<ExactValue> _exact = [];
    private int _depth;
    private object? _unnumbered;
    private Type _root = null!;

    public StateCodecs Codecs { get; private set; } = null!;

    public JsonOutput Output { get; } = new();

    /// <summary>The mutable lists so far. JSON has no references to lists.</summary>
    public Dictionary<object, WrittenList> Lists { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The innermost member that is being written.</summary>
    public MemberCodec? Member { get; set; }

    /// <summary>The object that has <see cref="Member"/>.</summary>
    public object? Owner { get; set; }

    /// <summary>Whether this is inside a computed member, which need not read back.</summary>
    public bool IsComputed { get; set; }

    /// <summary>Whether the state is an object, and so can have the member <c>$exact</c>.</summary>
    public bool CanKeep { get; private set; }

    /// <summary>Whether the value is the member's own, and no item of it.</summary>
    public bool IsAtMember => Member is not null && _depth == MemberDepth + 1;

    public int MemberDepth { get; set; }

    public int Depth => _depth;

    private string Place => Member is null ? $"{_root}" : $"{Member}";

    public static byte[] Write(StateCodecs codecs, object? state, Type declared)
    {
        // A getter may write another state meanwhile. A writer that has failed is not used again.
        StateWriter writer = s_idle ?? new();
        s_idle = null;
        (writer.Codecs, writer._root) = (codecs, declared);
        writer.CanKeep = state is not null && codecs.Of(state.GetType()).IgnoresOtherMembers;
        writer.WriteObject(state, codecs.OfRoot(declared));
        if (writer._exact.Count > 0) ExactValues.Append(writer.Output, writer._exact);
        byte[] json = writer.Output.Written.ToArray();
        if (writer.Output.Capacity > MostKeptBytes) return json;
        (writer.Output.Length, writer.Codecs) = (0, null!);
        writer._ids.Clear();
        writer._exact.Clear();
        writer.Lists.Clear();
        s_idle = writer;
        return json;
    }

    public void Write<T>(T value, Codec declared)
    {
        if (declared is LeafCodec<T> leaf && value is not null) leaf.Write(Output, value);
        else WriteObject(value, declared);
    }

    public void WriteObject(object? value, Codec declared)
    {
        if (value is null)
        {
            Output.Add("null"u8);
            return;
        }
        if (++_depth > JsonNet.MaxNesting || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw Refuse(value, $"It is nested more than {_depth - 1} levels deep.");
        Codec codec = value.GetType() == declared.Type || declared.IsNullable ? declared : Codecs.Of(value.GetType());
        if (declared is ConvertedCodec) declared.Write(this, value, declared);
        else if (codec == declared || IsComputed || codec.CanStandFor(declared)) codec.Write(this, value, declared);
        else OpaqueCodec.WriteUnreadable(this, value, declared, codec.Name.Refusal!);
        _depth--;
    }

    /// <summary>Writes the start of an object or dictionary, or else a whole reference to it.</summary>
    /// <returns>False for a reference.</returns>
    public bool TryBegin(object value, Codec codec)
    {
        if (_ids.TryGetValue(value, out int id))
        {
            Output.Add("{\"$ref\":"u8);
            Output.AddQuoted(id);
            Output.Add('}');
            return false;
        }
        Output.Add('{');
        if (!IsAtMember || Member!.HasId)
        {
            _ids.Add(value, _ids.Count + 1);
            Output.Add("\"$id\":"u8);
            Output.AddQuoted(_ids.Count);
            Output.Add(',');
        }
        Output.Add("\"$type\":"u8);
        Output.Add(codec.Name.Quoted);
        return true;
    }

    public void WriteByJsonNet(object value, Type declared, JsonConverter? converter = null)
    {
        // Json.NET gives the value of a computed member no id, but here it does not see the member.
        ReadOnlySpan<byte> noId = "{\"$id\":\"0\","u8;
        _unnumbered = converter is null && IsAtMember && !Member!.HasId && !_ids.ContainsKey(value) ? value : null;
        ReadOnlySpan<byte> json = Codecs.Json.Write(value, declared, this, converter);
        _unnumbered = null;
        if (json.StartsWith(noId)) Output.Add('{');
        Output.Add(json.StartsWith(noId) ? json[noId.Length..] : json);
    }

    /// <summary>Keeps what JSON loses of a value, or else warns.</summary>
    /// <param name="offset">Where the value begins; null if it is written next.</param>
    /// <param name="data">Null if Orleans' binary serializer cannot keep it either.</param>
    public void Keep(ExactKind kind, byte[]? data, string loss, int? offset = null, int sameAs = 0)
    {
        if (IsComputed) return;
        if (CanKeep && data is not null) _exact.Add(new ExactValue(kind, data, offset ?? Output.Length, sameAs));
        else Codecs.Log.Loses(Place, loss);
    }

    public ArgumentException Refuse(object value, string reason) =>
        new($"'{Place}' holds a {value.GetType()} that could not be read back, so nothing was written. {reason}");

    public bool IsReferenced(object context, object value) => _ids.ContainsKey(value);

    string IReferenceResolver.GetReference(object context, object value)
    {
        if (value == _unnumbered)
        {
            _unnumbered = null;
            return "0";
        }
        _ids.TryAdd(value, _ids.Count + 1);
        return _ids[value].ToString(CultureInfo.InvariantCulture);
    }

    object IReferenceResolver.ResolveReference(object context, string reference) => throw new NotSupportedException();

    void IReferenceResolver.AddReference(object context, string reference, object value) =>
        throw new NotSupportedException();
}

/// <summary>Where a list first occurs in the JSON.</summary>
/// <param name="IsOpen">Whether its items are still being written.</param>
internal readonly record struct WrittenList(int Offset, object? Owner, bool IsOpen);
