using System.Text;
using System.Text.Json;

namespace Orleans.Raft.Server;

/// <summary>Reads the members of one object.</summary>
internal struct ObjectReader(ObjectCodec codec, StateReader reader, ValueHead head)
{
    private readonly ClassMembers _members = codec.Members;
    private object _target = null!;

    // How many of the members that are not computed the stored object has.
    private int _found;

    // Not null until the constructor has run. The steps that need the object wait in _later meanwhile.
    private object?[]? _arguments;
    private List<(Step Step, MemberCodec Member, object? Value)>? _later;

    // The members whose stored values only equal their defaults. They are in $defaults too, for version 0.3.0.
    private List<MemberCodec>? _almostDefault;

    private enum Step
    {
        Set,
        SetDefault,
        Fill,
    }

    public object Read(ref Utf8JsonReader json, object? existing)
    {
        _target = existing ?? codec.Maker.Begin();
        _arguments = existing is null && codec.Maker.UsesParameters ? codec.Maker.NewArguments() : null;
        if (_arguments is null || !codec.Type.IsValueType) reader.Add(head, _target);
        if (_arguments is null) codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
        for (int next = 0; json.TokenType == JsonTokenType.PropertyName; json.Read())
        {
            if (_members.Find(json.ValueSpan, ref next) is { } member) ReadMember(ref json, member);
            else if (json.ValueSpan.SequenceEqual("$defaults"u8)) ReadDefaults(ref json);
            else ReadOther(ref json);
        }
        if (_found + _members.Computed.Length < _members.All.Length && _members.Former.Rows is not []) ReadFormerlyStored();
        if (_arguments is not null) Construct();
        codec.Call(codec.Contract.OnDeserializedCallbacks, _target);
        return _target;
    }

    /// <summary>A missing class is never skipped: the error tells how to get its value back.</summary>
    public static bool IsMismatch(Exception failure) =>
        failure is Newtonsoft.Json.JsonException && failure.GetBaseException() is not MissingClassException;

    private void Construct()
    {
        _target = codec.Maker.Construct(_target, _arguments!);
        _arguments = null;
        if (codec.Type.IsValueType) reader.Add(head, _target);
        codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
        if (_later is null) return;
        foreach ((Step step, MemberCodec member, object? value) in _later) Do(step, member, value);
    }

    private void ReadMember(ref Utf8JsonReader json, MemberCodec member)
    {
        json.Read();
        if (member.IsComputed)
        {
            if (json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                Do(Step.Fill, member, reader.OffsetOf(ref json));
            json.Skip();
            return;
        }
        _found++;
        if (json.TokenType == JsonTokenType.Null)
        {
            if (!member.Property.PropertyType!.IsValueType) Take(member, null);
            return;
        }
        bool mayFill = member.Property.Converter is not null
            || json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        object? existing = mayFill ? InitialOf(member) : null;
        object? value = member.Property.Converter is { } converter
            ? reader.ReadByJsonNet(ref json, member.Declared, existing, converter)
            : reader.Read(ref json, member.Declared, existing);
        if (existing is null || value != existing) Take(member, value);
    }

    private void ReadDefaults(ref Utf8JsonReader json)
    {
        json.Skip();
        if (json.TokenType != JsonTokenType.String) return;
        ReadOnlySpan<byte> names =
            json.ValueIsEscaped ? Encoding.UTF8.GetBytes(StateReader.TextOf(ref json)!) : json.ValueSpan;
        int next = 0;
        foreach (Range range in names.Split((byte)','))
        {
            MemberCodec? member = _members.Find(names[range], ref next);
            if (member is null && Encoding.UTF8.GetString(names[range]) is var name && !_members.Has(name, out member))
                TryFindRenamed(name, out member);
            else if (member is { IsComputed: true }) TryFindRenamed(member.Name, out member);
            if (member is null) continue;
            _found++;
            if (_almostDefault?.Contains(member) != true) Do(Step.SetDefault, member, null);
        }
    }

    private void ReadOther(ref Utf8JsonReader json)
    {
        string name = StateReader.TextOf(ref json)!;
        bool isKnown = _members.Has(name, out MemberCodec? member);
        if (member is not null)
        {
            ReadMember(ref json, member);
            return;
        }
        // An edit by hand may have moved them. Json.NET accepts them in any order, but only at the start.
        if (name is "$id" or "$type" or "$values") throw new JsonException($"{name} is not in its usual place.");
        json.Read();
        int offset = reader.OffsetOf(ref json);
        if (name.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal) && json.TokenType == JsonTokenType.String
            && json.TryGetBytesFromBase64(out byte[]? exact)) ReadAlmostDefault(name[MemberCodec.ExactPrefix.Length..], exact);
        json.Skip();
        if (!isKnown && TryFindRenamed(name, out member)) ReadRenamed(name, member, offset);
    }

    /// <summary>A value that an edit by hand has given the member wins.</summary>
    private void ReadAlmostDefault(string name, byte[] exact)
    {
        if (!_members.Has(name, out MemberCodec? member) || member is { IsComputed: true }) TryFindRenamed(name, out member);
        if (member is null || reader.FindMember(head, name) > 0) return;
        try
        {
            if (reader.Codecs.Binary.Read(exact) is var value && member.Declared.Type.IsInstanceOfType(value))
                Take(member, value);
        }
        catch (InvalidDataException failure)
        {
            reader.Codecs.Log.Loses($"{member}", failure.Message.TrimEnd('.'));
        }
    }

    /// <summary>A member that is renamed often leaves a getter with its old name behind.</summary>
    private void ReadFormerlyStored()
    {
        foreach (MemberCodec getter in _members.Computed)
        {
            if (TryFindRenamed(getter.Name, out MemberCodec? member) && member is not null
                && reader.FindMember(head, getter.Name) is > 0 and int offset) ReadRenamed(getter.Name, member, offset);
        }
    }

    private void ReadRenamed(string name, MemberCodec? member, int offset)
    {
        try
        {
            if (member is null || member.IsComputed) reader.Codecs.Log.Drops(codec.Type, name);
            else Take(member, reader.ReadAt(offset, member.Declared, InitialOf(member), member.Property.Converter));
        }
        catch (Exception failure) when (IsMismatch(failure))
        {
            // The id now belongs to a member of another type.
            reader.Codecs.Log.Drops(codec.Type, name);
        }
    }

    /// <param name="member">Null if the name's id is gone, or if the object also has that id's present name.</param>
    /// <returns>False if the name must be looked up first.</returns>
    private readonly bool TryFindRenamed(string name, out MemberCodec? member)
    {
        if (!_members.TryFindRenamed(name, out member))
        {
            reader.AddUnknown(new(_members.Former, name));
            return false;
        }
        if (member is not null && reader.FindMember(head, member.Name) is not null) member = null;
        return true;
    }

    /// <summary>A collection that has been read belongs to another member already, and is not filled again.</summary>
    private readonly object? InitialOf(MemberCodec member) =>
        _arguments is null && member.Property.Readable
            && member.Property.ValueProvider!.GetValue(_target) is { } initial
        && !reader.HasRead(initial) && reader.Codecs.Of(initial.GetType()).CanFill(initial) ? initial : null;

    private void Take(MemberCodec member, object? value)
    {
        if (member.IsAlmostDefault(value)) (_almostDefault ??= []).Add(member);
        if (_arguments is not null && member.Parameter >= 0) _arguments[member.Parameter] = value;
        else if (member.Property.Writable) Do(Step.Set, member, value);
    }

    private void Do(Step step, MemberCodec member, object? value)
    {
        if (_arguments is not null) (_later ??= []).Add((step, member, value));
        else if (step == Step.Set) member.Set(_target, value);
        else if (step == Step.SetDefault) member.SetDefault(_target);
        else Fill(member, (int)value!);
    }

    /// <summary>A member without a setter may show a collection that is stored nowhere else.</summary>
    private readonly void Fill(MemberCodec member, int offset)
    {
        try
        {
            if (InitialOf(member) is { } initial)
                reader.ReadAt(offset, member.Declared, initial, member.Property.Converter);
        }
        catch (Exception failure) when (IsMismatch(failure))
        {
            reader.Codecs.Log.Drops(codec.Type, member.Name);
        }
    }
}
