using System.Text;
using System.Text.Json;
using JsonSerializationException = Newtonsoft.Json.JsonSerializationException;

namespace Orleans.Raft.States;

/// <summary>Reads one object: finds each member's stored value, runs the constructor, and assigns the values.</summary>
internal struct ObjectReader(ObjectCodec codec, StateReader reader, ValueHead head)
{
    /// <summary>The source of an exception that already names its member.</summary>
    private const string NamesMember = nameof(ObjectReader);

    private readonly ClassMembers _members = codec.Members;
    private readonly Found[] _found = new Found[codec.Members.All.Length];
    private object _target = null!;

    // Not null until the constructor has run.
    private object?[]? _arguments;

    // Whether the object has names that may compete for a member, so that NameMatcher has found all its values.
    private bool _isMatched;

    private bool _hasDefaultsList;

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
            else ReadOther(ref json, next);
        }
        foreach (MemberCodec member in _members.All)
            if (_found[member.Index].Name is null && member.Access.IsSerialized && _members.MayHideFormerName) Match();
        object?[]? arguments = _arguments;
        if (arguments is not null) Construct();
        foreach (MemberCodec member in _members.InOrderOfAssignment) Assign(member, arguments);
        codec.Call(codec.Contract.OnDeserializedCallbacks, _target);
        return _target;
    }

    private void ReadMember(ref Utf8JsonReader json, MemberCodec member)
    {
        json.Read();
        if (MayTake(member, member.Name)) _found[member.Index] = new(member.Name, reader.OffsetOf(ref json));
        bool isDue = _arguments is null ? member.Access is { CanAssign: true, IsFacade: false } : member.Parameter >= 0;
        if (!isDue || _found[member.Index].Offset != reader.OffsetOf(ref json)) json.Skip();
        else if (TryRead(member, ref json) && _arguments is null) Assign(member);
    }

    private void ReadDefaults(ref Utf8JsonReader json)
    {
        json.Skip();
        if (json.TokenType != JsonTokenType.String) return;
        _hasDefaultsList = true;
        if (json.ValueIsEscaped) Match();
        (int nulls, int next) = (json.ValueSpan.IndexOf(DefaultsMember.Utf8Nulls), 0);
        foreach (Range range in json.ValueSpan.Split((byte)','))
        {
            if (_isMatched || range.Start.Value == nulls) continue;
            MemberCodec? member = _members.Find(json.ValueSpan[range], ref next);
            string name = member?.Name ?? Encoding.UTF8.GetString(json.ValueSpan[range]);
            member ??= FindRenamed(name);
            if (member is not null && MayTake(member, name) && _found[member.Index].Name is null)
                TakeDefault(member, name, nulls < 0 ? null : range.Start.Value < nulls);
        }
    }

    private void ReadOther(ref Utf8JsonReader json, int next)
    {
        string name = StateReader.TextOf(ref json)!;
        // An edit by hand may have moved them. Json.NET accepts them in any order, but only at the start.
        if (name is "$id" or "$type" or "$values") throw new JsonException($"{name} is not in its usual place.");
        MemberCodec? exact = !_isMatched && name.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal)
            ? _members.Find(json.ValueSpan[MemberCodec.ExactPrefix.Length..], ref next)
            : null;
        json.Read();
        if (exact is not null && _found[exact.Index].Name is null) TakeExact(exact, json);
        else if (name != "$exact") TakeRenamed(name, reader.OffsetOf(ref json));
        if (_arguments is not null && codec.Contract.Properties.GetClosestMatchProperty(name) is null
            && codec.Contract.CreatorParameters.GetClosestMatchProperty(name) is { } parameter)
        {
            _arguments[codec.Contract.CreatorParameters.IndexOf(parameter)] =
                reader.ReadAt(reader.OffsetOf(ref json), reader.Codecs.Of(parameter.PropertyType!));
        }
        json.Skip();
    }

    private void TakeRenamed(string name, int offset)
    {
        if (FindRenamed(name) is { } member && MayTake(member, name)) _found[member.Index] = new(name, offset);
    }

    /// <summary>Finds the member for a name that the class has lost. Any other name needs the slower match.</summary>
    private MemberCodec? FindRenamed(string name)
    {
        if (name.StartsWith('$') || codec.Contract.Properties.GetClosestMatchProperty(name) is not null
            || codec.Contract.CreatorParameters.GetClosestMatchProperty(name) is not null) Match();
        if (_isMatched) return null;
        if (reader.Names.PresentNameOf(_members.Former, name) is { } present)
            return Array.Find(_members.All, member => member.Name == present);
        reader.Names.NoteUnknown(codec.Type, _members.Former, name);
        return null;
    }

    /// <summary>False if the match decides, as it does once the object has a second name for the member.</summary>
    private bool MayTake(MemberCodec member, string name)
    {
        if ((_found[member.Index].Name ?? name) != name) Match();
        return !_isMatched;
    }

    private void Match()
    {
        if (_isMatched) return;
        _isMatched = true;
        var matches = reader.Names.Match(StoredValue.Parse(reader.Stored, head.Start), codec.Contract);
        foreach (MemberCodec member in _members.All)
        {
            if (!matches.TryGetValue(member.Property, out StoredMember? stored)) continue;
            if (stored is { Value: null, IsListed: true }) TakeDefault(member, stored.Name, stored.IsZero);
            if (stored is { Value: null, Exact: { } exact }) TakeExact(member, StateReader.Open(exact.Bytes));
            if (stored.Value is { } value && value.Start != _found[member.Index].Offset)
                _found[member.Index] = new(stored.Name, value.Start);
        }
    }

    private readonly void TakeDefault(MemberCodec member, string name, bool? isZero) => _found[member.Index] = new(name,
        IsRead: true, Value: member.Access.DefaultOf(isZero ?? reader.Names.WasZero(_members.Former, member.Property)));

    private readonly void TakeExact(MemberCodec member, Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.String || !json.TryGetBytesFromBase64(out byte[]? exact)) return;
        try
        {
            if (reader.Codecs.Binary.Read(exact) is var value && member.Access.Type.IsInstanceOfType(value))
                _found[member.Index] = new(member.Name, IsRead: true, Value: value);
        }
        catch (InvalidDataException failure)
        {
            reader.Codecs.Log.Loses($"{member}", failure.Message.TrimEnd('.'));
        }
    }

    private void Construct()
    {
        foreach (MemberCodec member in _members.All)
        {
            if (member.Parameter < 0) continue;
            if (TryReadSkipped(member)) _arguments![member.Parameter] = _found[member.Index].Value;
            else if (reader.Names.TakesParameterDefault(_members.Former, member.Access, _hasDefaultsList))
                _arguments![member.Parameter] = member.Access.ParameterDefault;
        }
        _target = codec.Maker.Construct(_target, _arguments!);
        _arguments = null;
        if (codec.Type.IsValueType) reader.Add(head, _target);
        codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
    }

    private readonly void Assign(MemberCodec member, object?[]? arguments = null)
    {
        ref Found found = ref _found[member.Index];
        if (found.Name is null || found.IsAssigned) return;
        if (!member.Access.CanAssign
            && (found.IsRead || member.Access.KeptBy(_target) is not { } kept || HasRead(kept))) return;
        if (!TryReadSkipped(member) || found.IsAssigned) return;
        if (member.Parameter >= 0) member.Access.Overwrite(_target, found.Value, arguments);
        else if (member.Access.IsFacade) AssignFacade(member.Access, found.Value);
        else member.Access.Set(_target, found.Value);
        found.IsAssigned = true;
    }

    /// <summary>Whether the object that a getter shows has got its stored value through another member.</summary>
    private readonly bool HasRead(object shown) =>
        reader.HasRead(shown) || Array.Exists(_found, other => other.IsAssigned && other.Value == shown);

    private readonly void AssignFacade(StateMember facade, object? value)
    {
        Found[] found = _found;
        reader.Names.LookUpId(_members.Former, facade);
        facade.SetFacade(
            _target, value, from other in _members.All where found[other.Index].IsAssigned select other.Access);
    }

    /// <returns>False if the object has no value for the member.</returns>
    private readonly bool TryReadSkipped(MemberCodec member)
    {
        if (_found[member.Index] is { IsRead: true } or { Name: null }) return _found[member.Index].IsRead;
        Utf8JsonReader none = default;
        return TryRead(member, ref none);
    }

    /// <param name="json">Is at the value, or has no token if the value was skipped.</param>
    private readonly bool TryRead(MemberCodec member, ref Utf8JsonReader json)
    {
        ref Found found = ref _found[member.Index];
        bool isSkipped = json.TokenType == JsonTokenType.None;
        JsonTokenType token = isSkipped ? reader.TokenAt(found.Offset) : json.TokenType;
        bool mayFill = token is JsonTokenType.StartObject or JsonTokenType.StartArray
            || (member.Property.Converter is not null && token != JsonTokenType.Null);
        object? initial = mayFill && _arguments is null ? member.Access.InitialOf(_target) : null;
        bool isRenamed = isSkipped && found.Name != member.Name;
        bool mayHaveOtherType = (isSkipped && member.IsComputed)
            || (isRenamed && UnstoredMembers.IsRemoved(codec.Type, found.Name!));
        try
        {
            object? value = token == JsonTokenType.Null ? null
                : isSkipped ? reader.ReadAt(found.Offset, member.Declared, initial, member.Property.Converter)
                : reader.Read(ref json, member.Declared, initial, member.Property.Converter);
            (found.Value, found.IsRead) = (value ?? member.Access.Default, true);
            found.IsAssigned = initial is not null && value == member.Access.Get(_target);
        }
        // A missing class is never skipped: the error tells how to get its value back.
        catch (Newtonsoft.Json.JsonException failure) when (
            failure.GetBaseException() is not MissingClassException && (mayHaveOtherType || failure.Source != NamesMember))
        {
            if (!mayHaveOtherType || LossyNumberException.HasCaused(failure))
            {
                string advice = !isRenamed || mayHaveOtherType ? "" : $" It has the id of the stored '{found.Name}'. "
                    + "Give it a new [Id], or name that member in [RemovedMembers] to drop such values.";
                throw new JsonSerializationException($"'{member}' cannot be read. {failure.Message}{advice}", failure)
                { Source = NamesMember };
            }
            reader.Codecs.Log.Drops(codec.Type, found.Name!);
            found = default;
        }
        return found.IsRead;
    }

    /// <summary>What the stored object has for one member.</summary>
    /// <param name="Name">The stored name; null if the object lacks the member.</param>
    /// <param name="Offset">Where the value stands; zero for a default.</param>
    private record struct Found(string? Name, int Offset = 0, bool IsRead = false, object? Value = null, bool IsAssigned = false);
}
