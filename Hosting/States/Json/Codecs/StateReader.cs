using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Newtonsoft.Json.Serialization;
using JsonConverter = Newtonsoft.Json.JsonConverter;
using JsonSerializationException = Newtonsoft.Json.JsonSerializationException;

namespace Orleans.Raft.States;

/// <summary>Reads one state. A value that is not as its codec expects goes to Json.NET, which converts it or names the
/// error.</summary>
/// <remarks>A method that reads a value begins on its first token, and ends on its last.</remarks>
internal sealed class StateReader(StateCodecs codecs, ReadOnlyMemory<byte> stored, NameMatcher names) : IReferenceResolver
{
    private readonly Dictionary<int, object> _objects = [];
    private readonly HashSet<object> _collections = new(ReferenceEqualityComparer.Instance);
    private Dictionary<int, ExactValue>? _exact;
    private Dictionary<string, int>? _offsetsById;

    /// <summary>The collections that members may share, by offset. A widened member gets a copy of its type.</summary>
    private Dictionary<int, List<object>>? _shared;

    /// <summary>The references that <see cref="DeclareReference"/> has made.</summary>
    private Dictionary<string, (int Id, Type Declared)>? _typedReferences;

    /// <summary>Where the present <see cref="Utf8JsonReader"/> begins. It is above zero while a skipped value is read.
    /// </summary>
    private int _origin;

    public StateCodecs Codecs => codecs;

    public NameMatcher Names => names;

    public ReadOnlyMemory<byte> Stored => stored;

    /// <summary>If set, gets the offset of each binary copy that lies beside a <c>$json</c>.</summary>
    public HashSet<int>? Copies { get; init; }

    /// <summary>The type of a set that may have dropped the duplicates of a stored list; null if none has.</summary>
    public Type? ShortenedSet { get; set; }

    /// <summary>The entries of <c>$exact</c> that apply.</summary>
    public IEnumerable<ExactValue> Exact => _exact?.Values ?? Enumerable.Empty<ExactValue>();

    /// <summary>After the read. The JSON of a value that has come from a binary copy was not looked at.</summary>
    public bool MayHaveUnknown => names.MetUnknown
        || _exact?.Values.Any(entry => entry.Kind == ExactKind.Value && stored.Span[entry.Offset] == '{') == true;

    /// <summary>The object that was read from the value with this <c>$id</c> or offset; null if that is not known.
    /// </summary>
    public object? ObjectOf(int id, int offset) =>
        _objects.GetValueOrDefault(id) ?? _shared?.GetValueOrDefault(offset)?[0];

    public static Utf8JsonReader Open(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json,
            new() { MaxDepth = JsonNet.MaxDepth, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        reader.Read();
        return reader;
    }

    public static object? ReadWhole(
        StateCodecs codecs, ReadOnlyMemory<byte> stored, Type declared, NameMatcher names) =>
        LargeStack.IfNeeded(() =>
            KeptCollections.ReadUnshared(() => new StateReader(codecs, stored, names).Read(declared)));

    /// <summary>Reads a state as it is before its <c>[OnDeserialized]</c> methods run.</summary>
    public static object? ReadWithoutCallbacks(StateCodecs codecs, ReadOnlyMemory<byte> stored, Type declared) =>
        LargeStack.IfNeeded(() => StateContracts.WithoutCallbacks(() => KeptCollections.ReadUnshared(
            () => new StateReader(codecs, stored, new(codecs, mayLoad: false)).Read(declared))));

    public object? Read(Type declared)
    {
        try
        {
            // A dictionary that Json.NET has written may have any key.
            bool mayHaveExact = codecs.IsCompiled || !declared.IsAssignableTo(typeof(System.Collections.IEnumerable))
                || HasRootOfCodecs();
            _exact = mayHaveExact ? ExactValues.Find(stored.Span) : null;
            if (!codecs.IsCompiled && !HasFormOfCodecs()) return ReadRewritten(stored, declared);
            Utf8JsonReader json = Open(stored.Span);
            object? state = Read(ref json, codecs.OfRoot(declared));
            json.Read();
            return state;
        }
        catch (JsonException)
        {
            // Json.NET accepts more, such as names without quotes. It makes all objects anew.
            _objects.Clear();
            _shared = null;
            return ReadRewritten(stored, declared);
        }
    }

    /// <param name="existing">The member's initial value, if that is to be filled.</param>
    /// <param name="converter">The member's converter.</param>
    public object? Read(ref Utf8JsonReader json, Codec declared, object? existing = null, JsonConverter? converter = null)
    {
        if (converter is not null) return ReadByJsonNet(ref json, declared, existing, converter);
        int start = OffsetOf(ref json);
        ExactValue? exact = _exact?.GetValueOrDefault(start);
        object? value = _shared?.GetValueOrDefault(start)?.FindLast(declared.Type.IsInstanceOfType)
            ?? (exact is { Kind: not ExactKind.Keys } ? ValueOf(exact, declared) : null);
        if (value is not null && declared.Type.IsInstanceOfType(value))
        {
            json.Skip();
            return Track(value, start);
        }
        if (json.TokenType == JsonTokenType.Null && declared is not ConvertedCodec { IsOrleans: false }) return null;
        if (json.TokenType != JsonTokenType.StartObject)
            return declared.TryReadPlain(ref json, out object? plain)
                ? plain
                : ReadByJsonNet(ref json, declared, existing);
        int depth = json.CurrentDepth;
        LargeStack.EnsureRoom(depth);
        object? read = ReadObject(ref json, declared, new ValueHead(start, 0, exact), existing);
        while (json.CurrentDepth > depth) json.Read();
        return Track(read ?? ReadRewritten(TextFrom(start, ref json), declared.Type, this, existing), start);
    }

    /// <summary>Reads a value that was skipped.</summary>
    public object? ReadAt(int offset, Codec declared, object? existing = null, JsonConverter? converter = null)
    {
        (int outer, _origin) = (_origin, offset);
        try
        {
            Utf8JsonReader json = Open(stored.Span[offset..]);
            return Read(ref json, declared, existing, converter);
        }
        finally
        {
            _origin = outer;
        }
    }

    private object? ReadByJsonNet(
        ref Utf8JsonReader json, Codec declared, object? existing, JsonConverter? converter = null)
    {
        int start = OffsetOf(ref json);
        json.Skip();
        return converter is null
            ? ReadRewritten(TextFrom(start, ref json), declared.Type, this, existing)
            : codecs.Json.Read(TextFrom(start, ref json).Span, declared.Type, this, converter, existing);
    }

    /// <summary>Reads an item of a collection.</summary>
    public T ReadItem<T>(ref Utf8JsonReader json, Codec declared) =>
        declared is LeafCodec<T> leaf && (_exact is null || default(T) is not null)
            && leaf.TryRead(ref json, out T plain) ? plain
        : Read(ref json, declared) is { } item ? (T)item
        : default(T) is null ? default!
        : throw new JsonSerializationException($"A stored item is null, which no {typeof(T)} can be.");

    public JsonTokenType TokenAt(int offset) => Open(stored.Span[offset..]).TokenType;

    public int OffsetOf(ref Utf8JsonReader json) => _origin + (int)json.TokenStartIndex;

    /// <summary>Lets later references find an object.</summary>
    public void Add(ValueHead head, object value)
    {
        if (head.Id != 0 && !_objects.TryAdd(head.Id, value) && _origin == 0 && !value.GetType().IsValueType
            && value is not System.Collections.IEnumerable)
            throw new JsonSerializationException($"Two stored objects have the $id {head.Id}.");
    }

    public void AddCollection(ValueHead head, object collection)
    {
        Add(head, collection);
        _collections.Add(collection);
        // Without $exact, only the copy of a collection with an $id is looked up by its offset.
        if (_exact is null && (_origin == 0 || head.Id == 0)) return;
        (CollectionsMarshal.GetValueRefOrAddDefault(_shared ??= [], head.Start, out _) ??= []).Add(collection);
    }

    /// <summary>Null if the entry cannot be used, for example because its class was renamed. The JSON then
    /// counts, if that names the value's class.</summary>
    /// <exception cref="InvalidDataException">The JSON alone would give other keys or another type.</exception>
    public object? ValueOf(ExactValue exact, Codec declared)
    {
        LargeStack.EnsureRoom();
        if (exact.Kind == ExactKind.Text) return new string(MemoryMarshal.Cast<byte, char>(exact.Data));
        if (exact.Kind == ExactKind.Same)
            return exact.SameAs > 0 && exact.SameAs < exact.Offset ? ReadAt(exact.SameAs, declared) : null;
        object? value;
        try
        {
            value = codecs.Binary.Read(exact.Data);
        }
        catch (InvalidDataException failure) when (
            exact.Kind == ExactKind.Value && stored.Span[exact.Offset..].StartsWith("{\"$"u8))
        {
            codecs.Log.Loses($"{declared.Type}", failure.Message.TrimEnd('.'));
            return null;
        }
        if (exact is { Shape: null, Kind: ExactKind.Value } && stored.Span[exact.Offset] == '{')
            BinaryShape.RequireNumbers(codecs, value, StoredValue.Parse(stored, exact.Offset));
        else if (exact.Shape is { } shape && !names.AreRemoved(BinaryShape.Require(codecs, value, exact.Data, shape)))
            _exact![exact.Offset] = exact with { HasUnknown = true };
        // An enum that has been renamed reads as its number, as with Orleans' binary format.
        return exact.Enum is not null && value?.GetType().IsPrimitive == true && value is not (float or double)
            && codecs.Resolve(exact.Enum) is { IsEnum: true } type ? Enum.ToObject(type, value) : value;
    }

    public bool HasRead(object collection) => _collections.Contains(collection);

    /// <summary>Null unless the token is a string or a name.</summary>
    public static string? TextOf(ref Utf8JsonReader json)
    {
        try
        {
            return json.TokenType is JsonTokenType.String or JsonTokenType.PropertyName ? json.GetString() : null;
        }
        catch (InvalidOperationException failure)
        {
            throw new JsonException("A string is not valid Unicode.", failure);
        }
    }

    /// <summary>Json.NET resolves a reference without saying which type it needs.</summary>
    /// <returns>The text to give Json.NET instead, for which it gets a collection of that type.</returns>
    public string DeclareReference(string reference, Type declared)
    {
        string typed = $"{reference}/{(_typedReferences ??= []).Count}";
        _typedReferences.Add(typed, (IdOf(reference), declared));
        return typed;
    }

    object IReferenceResolver.ResolveReference(object context, string reference) =>
        _typedReferences?.TryGetValue(reference, out (int Id, Type Declared) typed) == true
            ? Resolve(typed.Id, codecs.Of(typed.Declared))!
            : Resolve(IdOf(reference), codecs.Of(typeof(object)))!;

    void IReferenceResolver.AddReference(object context, string reference, object value) =>
        _objects[IdOf(reference)] = value;

    string IReferenceResolver.GetReference(object context, object value) => throw new NotSupportedException();

    bool IReferenceResolver.IsReferenced(object context, object value) => throw new NotSupportedException();

    private static int IdOf(string text) => int.TryParse(text, CultureInfo.InvariantCulture, out int id) && id > 0
        ? id
        : throw new JsonException("An $id is not a number.");

    private static int ReadId(ref Utf8JsonReader json)
    {
        json.Read();
        return json.TokenType == JsonTokenType.String && Utf8Parser.TryParse(json.ValueSpan, out int id, out int length)
            && length == json.ValueSpan.Length && id > 0
            ? id
            : throw new JsonException("An $id is not a number.");
    }

    private static bool IsAt(ref Utf8JsonReader json, ReadOnlySpan<byte> name) =>
        json.TokenType == JsonTokenType.PropertyName && json.ValueSpan.SequenceEqual(name);

    /// <summary>Whether the state has a form that only the codecs read. Most are from before the application changed
    /// its settings.</summary>
    private bool HasFormOfCodecs() => _exact is { Count: > 0 } || stored.Span.IndexOf("\"$exact:"u8) >= 0
        || stored.Span.IndexOf("{\"$type\":\"$binary\""u8) >= 0 || stored.Span.IndexOf("\",\"$pairs\":["u8) >= 0;

    private bool HasRootOfCodecs() => stored.Span.IndexOf("\"$exact\""u8) >= 0 && StoredValue.Parse(stored).Parts
        is [{ Name: "$type", Text: "$binary" }, ..] or [.., { Name: "$values" }, { Name: "$exact" }];

    private ReadOnlyMemory<byte> TextFrom(int start, ref Utf8JsonReader json) =>
        stored[start..(_origin + (int)json.BytesConsumed)];

    private object? Track(object? value, int start)
    {
        if (value is System.Collections.ICollection) AddCollection(new ValueHead(start, Id: 0, Exact: null), value);
        return value;
    }

    private object? ReadRewritten(
        ReadOnlyMemory<byte> text, Type declared, IReferenceResolver? references = null, object? existing = null)
    {
        try
        {
            StoredValue? parsed = codecs.Classes.ContractOf(declared) is null ? null : StoredValue.ParseWithSymbols(text);
            var renamer = new MemberRenamer(this, readerResolves: references is not null);
            if (renamer.Rewrite(text, declared, parsed, existing) is { } renamed) (text, parsed) = (renamed, null);
            text = new NumberCheck(this).Rewrite(text, declared, parsed, existing) ?? text;
        }
        catch (JsonException failure)
        {
            // Json.NET accepts more, such as names without quotes, and reports what it does not accept.
            if (text.Span.Contains((byte)'{')) codecs.Log.CannotRename(declared, failure.Message);
        }
        return codecs.Json.Read(text.Span, declared, references, existing: existing);
    }

    /// <summary>Takes <c>$id</c> and <c>$type</c> only once, so a dictionary can have such keys.</summary>
    /// <returns>Null if Json.NET is to read the value. The reader may then be anywhere inside it.</returns>
    private object? ReadObject(ref Utf8JsonReader json, Codec declared, ValueHead head, object? existing)
    {
        json.Read();
        if (!declared.IsFreeForm && IsAt(ref json, "$ref"u8)) return Resolve(ReadId(ref json), declared);
        if (!declared.IsFreeForm && IsAt(ref json, "$id"u8))
        {
            head = head with { Id = ReadId(ref json) };
            if (_origin > 0 && Known(head.Id, declared) is { } known) return known;
            json.Read();
        }
        Codec? codec = declared;
        if (IsAt(ref json, "$type"u8))
        {
            json.Read();
            if (json.TokenType != JsonTokenType.String) return null;
            if (json.ValueSpan.SequenceEqual("$binary"u8)) return BytesCodec.ReadValue(ref json, this, declared);
            if (declared.IsFreeForm) return null;
            if (!declared.Name.Is(json.ValueSpan))
            {
                codec = codecs.Find(TextOf(ref json)!, declared);
                head = head with { HadOtherType = codec?.Name.Is(json.ValueSpan) == false };
            }
            json.Read();
        }
        return codec?.Read(this, ref json, head, existing);
    }

    /// <summary>The object may have been skipped, as a part of a member that is computed or gone.</summary>
    private object? Resolve(int id, Codec declared) => Known(id, declared) is { } known ? known
        : (_offsetsById ??= FindIds(stored.Span)).GetValueOrDefault($"{id}") is > 0 and int offset
        ? ReadAt(offset, declared)
        : null;

    /// <summary>Null if the object must be read. A shared collection is read again for a member whose type was widened.</summary>
    private object? Known(int id, Codec declared) =>
        _objects.GetValueOrDefault(id) is var known && known is System.Collections.IEnumerable
        && !declared.Type.IsInstanceOfType(known) && StoredClasses.MayBecome(known.GetType(), declared.Type) ? null : known;

    /// <summary>The offset of each object, by its <c>$id</c>.</summary>
    public static Dictionary<string, int> FindIds(ReadOnlySpan<byte> state)
    {
        Dictionary<string, int> offsets = [];
        Utf8JsonReader json = Open(state);
        for (int start = (int)json.TokenStartIndex; json.Read();)
        {
            if (start >= 0 && IsAt(ref json, "$id"u8) && json.Read()) offsets.TryAdd(TextOf(ref json) ?? "", start);
            start = json.TokenType == JsonTokenType.StartObject ? (int)json.TokenStartIndex : -1;
        }
        return offsets;
    }
}

/// <summary>What is known about a stored object or collection before its contents are read.</summary>
/// <param name="Start">Its offset in the state.</param>
/// <param name="Id">Its <c>$id</c>, or zero.</param>
/// <param name="HadOtherType">Whether its <c>$type</c> names another type than it is read as.</param>
internal readonly record struct ValueHead(int Start, int Id, ExactValue? Exact, bool HadOtherType = false);
