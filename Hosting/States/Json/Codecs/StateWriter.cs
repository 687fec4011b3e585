using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Writes one state. It numbers the objects as Json.NET does, and collects what the JSON loses.</summary>
internal sealed class StateWriter : IReferenceResolver
{
    private const int MostKeptBytes = 256 << 10;

    [ThreadStatic] private static StateWriter? s_idle;

    private readonly Dictionary<object, int> _ids = new(ReferenceEqualityComparer.Instance);
    private readonly List<ExactValue> _exact = [];

    /// <summary>Each <c>$ref</c>, with the offset of itself or of the value that Json.NET has written around it.</summary>
    private readonly List<(int Id, int Offset)> _references = [];

    /// <summary>The objects that first occur inside a computed member, and whether a stored member has them too.</summary>
    private readonly Dictionary<object, bool> _inComputed = new(ReferenceEqualityComparer.Instance);

    private bool _mustRepeat;
    private int _depth;
    private object? _unnumbered;
    private Type _root = null!;

    public StateCodecs Codecs { get; private set; } = null!;

    public JsonOutput Output { get; } = new();

    /// <summary>The mutable lists so far. JSON has no references to lists.</summary>
    public Dictionary<object, WrittenList> Lists { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The innermost member that is being written.</summary>
    public MemberCodec? Member { get; set; }

    /// <summary>Whether this is inside a computed member, which need not read back.</summary>
    public bool IsComputed { get; set; }

    /// <inheritdoc cref="WrittenState.IsInDoubt"/>
    public bool IsInDoubt { get; set; }

    /// <summary>Whether the value is the member's own, and no item of it.</summary>
    public bool IsAtMember => Member is not null && _depth == MemberDepth + 1;

    public int MemberDepth { get; set; }

    public int Depth => _depth;

    private string Place => Member is null ? $"{_root}" : $"{Member}";

    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    public static WrittenState Write(StateCodecs codecs, object? state, Type declared, object? holder)
    {
        // A getter may write another state meanwhile. A writer that has failed is not used again.
        StateWriter writer = s_idle ?? new();
        s_idle = null;
        (writer.Codecs, writer._root) = (codecs, declared);
        do
        {
            writer.Clear();
            writer.WriteObject(state, codecs.OfRoot(declared));
        }
        while (writer._mustRepeat);
        ExactValue[] exact = writer._exact.Count + writer.Output.Replaced.Count > 0 ? writer.CollectExact() : [];
        var written = new WrittenState(state, declared, writer.Output.Written.ToArray(), exact, writer.IsInDoubt);
        if (codecs.Unknown.IsUsed) written = codecs.Unknown.AddTo(written, holder, writer._ids, writer.Lists);
        if (writer.Output.Capacity > MostKeptBytes) return written;
        writer.Clear();
        writer._inComputed.Clear();
        writer.Codecs = null!;
        s_idle = writer;
        return written;
    }

    public void Write<T>(T value, Codec declared)
    {
        if (declared is LeafCodec<T> leaf && value is not null) leaf.Write(Output, value);
        else WriteObject(value, declared);
    }

    /// <summary>Whether the value lies in a computed member, and is read from there when a stored member refers to it.
    /// </summary>
    public bool IsReadLater(object value) => _inComputed.Count > 0 && _inComputed.GetValueOrDefault(value);

    public void WriteObject(object? value, Codec declared)
    {
        if (IsComputed && value is not null && IsReadLater(value))
        {
            IsComputed = false;
            WriteObject(value, declared);
            IsComputed = true;
            return;
        }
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

    /// <summary>Writes a computed member, and leaves it out if that fails. It is only shown.</summary>
    public void Show(MemberCodec member, object target)
    {
        (int length, int ids, int exact) = (Output.Length, _ids.Count, _exact.Count);
        (int, MemberCodec?, int) before = (_depth, Member, MemberDepth);
        try
        {
            member.Write(this, target);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException && member.Access.KeptBy(target) is null)
        {
            (Output.Length, IsComputed, (_depth, Member, MemberDepth)) = (length, false, before);
            foreach ((object value, _) in _ids.Count > ids ? _ids.Where(one => one.Value > ids) : [])
                _ids.Remove(value);
            foreach ((object list, _) in Lists.Where(one => one.Value.Offset >= length)) Lists.Remove(list);
            _exact.RemoveRange(exact, _exact.Count - exact);
            _references.RemoveAll(reference => reference.Offset >= length);
            Output.Replaced.RemoveAll(text => text.Offset >= length);
        }
    }

    /// <summary>Writes the start of an object or dictionary, or else a whole reference to it.</summary>
    /// <returns>False for a reference.</returns>
    public bool TryBegin(object value, Codec codec)
    {
        if (_ids.TryGetValue(value, out int id))
        {
            NoteReference(value, id);
            Output.Add("{\"$ref\":"u8);
            Output.AddQuoted(id);
            Output.Add('}');
            return false;
        }
        Output.Add('{');
        if (!IsAtMember || Member!.HasId)
        {
            _ids.Add(value, _ids.Count + 1);
            if (IsComputed) _inComputed.TryAdd(value, false);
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

    /// <summary>Keeps what JSON loses of a value.</summary>
    /// <param name="offset">Where the value begins; null if it is written next.</param>
    /// <param name="data">Null if Orleans' binary serializer cannot keep it either.</param>
    public void Keep(ExactKind kind, byte[]? data, int? offset = null, int sameAs = 0, string? enumType = null)
    {
        if (IsComputed) return;
        if (data is null) IsInDoubt = true;
        else _exact.Add(new ExactValue(kind, data, offset ?? Output.Length, sameAs) { Enum = enumType });
    }

    /// <summary>Writes a value, and keeps a binary copy of it.</summary>
    /// <param name="copy">Null if Orleans' binary serializer cannot keep it either.</param>
    public void WriteAndKeep(byte[]? copy, Action write)
    {
        (int offset, int after) = (Output.Length, _ids.Count);
        write();
        if (copy is null) IsInDoubt = true;
        else
        {
            _exact.Add(new(ExactKind.Value, copy, offset, 0, Output.Length, (after, _ids.Count))
            {
                Shape = BinaryShape.Of(Codecs, copy),
            });
        }
    }

    public bool Tracks(object list) =>
        !IsComputed && list is not Array { Length: 0 } && !(IsAtMember && Member!.RepeatsHidden);

    /// <summary>Keeps that the list at an offset is the same object as an earlier one.</summary>
    public void KeepSame(WrittenList first, int offset) => Keep(ExactKind.Same, [], offset, first.Offset);

    /// <summary>Tracks a mutable list that has been written in one piece.</summary>
    public void NoteList(object list, int offset)
    {
        if (Tracks(list) && !Lists.TryAdd(list, new(offset, IsOpen: false)))
            KeepSame(Lists[list], offset);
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
        if (!_ids.TryAdd(value, _ids.Count + 1)) NoteReference(value, _ids[value]);
        else if (IsComputed) _inComputed.TryAdd(value, false);
        return _ids[value].ToString(CultureInfo.InvariantCulture);
    }

    object IReferenceResolver.ResolveReference(object context, string reference) => throw new NotSupportedException();

    void IReferenceResolver.AddReference(object context, string reference, object value) =>
        throw new NotSupportedException();

    private void Clear()
    {
        (Output.Length, _mustRepeat, IsInDoubt) = (0, false, false);
        Output.Replaced.Clear();
        _ids.Clear();
        _exact.Clear();
        _references.Clear();
        Lists.Clear();
    }

    /// <summary>An object that a stored member needs must be written so that it reads back, which takes another pass.
    /// </summary>
    private void NoteReference(object value, int id)
    {
        _references.Add((id, Output.Length));
        if (!IsComputed && _inComputed.TryGetValue(value, out bool isStored) && !isStored)
            _inComputed[value] = _mustRepeat = true;
    }

    /// <summary>A binary copy would part its value from the objects that it shares with the rest of the state.</summary>
    private ExactValue[] CollectExact()
    {
        IsInDoubt |= _exact.RemoveAll(SharesObject) > 0;
        foreach ((int offset, string text) in Output.Replaced)
        {
            if (Output.IsName(offset)) IsInDoubt = true;
            else _exact.Add(new(ExactKind.Text, MemoryMarshal.AsBytes(text.AsSpan()).ToArray(), offset));
        }
        return [.. _exact];

        bool SharesObject(ExactValue value) => value.Kind == ExactKind.Value && _references.Exists(reference =>
            (reference.Offset >= value.Offset && reference.Offset < value.End)
            != (reference.Id > value.Ids.After && reference.Id <= value.Ids.Last));
    }
}

/// <summary>Where a list first occurs in the JSON.</summary>
/// <param name="IsOpen">Whether its items are still being written.</param>
internal readonly record struct WrittenList(int Offset, bool IsOpen);
