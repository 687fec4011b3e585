using System.Text;
using System.Text.Json;
using JsonSerializationException = Newtonsoft.Json.JsonSerializationException;

namespace Orleans.Raft.Server;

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

    /// <summary>A missing class is never skipped: the error tells how to get its value back.</summary>
    public static bool IsMismatch(Exception failure) =>
        failure is Newtonsoft.Json.JsonException && failure.GetBaseException() is not MissingClassException;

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
            else ReadOther(ref json, StateReader.TextOf(ref json)!);
        }
        if (_members.Unserialized is not [] && LacksSerialized()) FindFormerlySerialized();
        // The read is repeated after the lookup, so no constructor or callback needs to see half an object.
        if (reader.Unknown is not []) return _target;
        if (_arguments is not null) Construct();
        foreach (MemberCodec member in _members.InOrderOfAssignment) Assign(member);
        codec.Call(codec.Contract.OnDeserializedCallbacks, _target);
        return _target;
    }

    private readonly void ReadMember(ref Utf8JsonReader json, MemberCodec member)
    {
        json.Read();
        bool isDue = _arguments is null ? member.Access is { CanAssign: true, IsFacade: false } : member.Parameter >= 0;
        if (TryFind(member, member.Name, reader.OffsetOf(ref json)) && isDue)
        {
            ReadValue(ref json, member);
            if (_arguments is null) Assign(member);
        }
        else json.Skip();
    }

    private readonly void ReadDefaults(ref Utf8JsonReader json, string? only = null)
    {
        json.Skip();
        if (json.TokenType != JsonTokenType.String) return;
        ReadOnlySpan<byte> names =
            json.ValueIsEscaped ? Encoding.UTF8.GetBytes(StateReader.TextOf(ref json)!) : json.ValueSpan;
        (int nulls, int next) = (names.IndexOf(DefaultsMember.Utf8Nulls), 0);
        foreach (Range range in names.Split((byte)','))
        {
            if (range.Start.Value == nulls) continue;
            MemberCodec? member = _members.Find(names[range], ref next);
            string name = member?.Name ?? Encoding.UTF8.GetString(names[range]);
            if (only is not null) member = name == only ? Renamed(name) : null;
            else if (member is null) member = Named(ref name);
            // A value beside the name counts. One under another name is a getter's, because those are never listed.
            if (member is null || _found[member.Index].Name == name || _found[member.Index].Name?[0] == '#') continue;
            bool isZero = nulls < 0 ? reader.WasZero(_members.Former, member.Property) : range.Start.Value < nulls;
            _found[member.Index] = new(name, Value: member.Access.DefaultOf(isZero));
        }
    }

    private readonly void ReadOther(ref Utf8JsonReader json, string name)
    {
        // An edit by hand may have moved them. Json.NET accepts them in any order, but only at the start.
        if (name is "$id" or "$type" or "$values") throw new JsonException($"{name} is not in its usual place.");
        json.Read();
        int offset = reader.OffsetOf(ref json);
        json.Skip();
        if (name.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal))
        {
            name = name[MemberCodec.ExactPrefix.Length..];
            if (Named(ref name) is { } owner) ReadExact(owner, name, offset);
            return;
        }
        bool isTaken = Named(ref name) is { } member && TryFind(member, name, offset);
        if (_members.Has(name, out _)) return;
        if (_arguments is not null && codec.Contract.CreatorParameters.GetClosestMatchProperty(name) is { } parameter)
        {
            _arguments[codec.Contract.CreatorParameters.IndexOf(parameter)] =
                reader.ReadAt(offset, reader.Codecs.Of(parameter.PropertyType!));
        }
        else if (!isTaken && reader.Unknown is []) reader.Codecs.Log.Drops(codec.Type, name);
    }

    private readonly void ReadExact(MemberCodec member, string name, int offset)
    {
        Utf8JsonReader json = reader.OpenAt(offset);
        if (_found[member.Index].Name == name || json.TokenType != JsonTokenType.String
            || !json.TryGetBytesFromBase64(out byte[]? exact)) return;
        try
        {
            if (reader.Codecs.Binary.Read(exact) is var value && member.Access.Type.IsInstanceOfType(value))
                _found[member.Index] = new(name, Value: value);
        }
        catch (InvalidDataException failure)
        {
            reader.Codecs.Log.Loses($"{member}", failure.Message.TrimEnd('.'));
        }
    }

    private readonly bool LacksSerialized()
    {
        foreach (MemberCodec member in _members.All)
            if (member.Access.IsSerialized && _found[member.Index].Name is null) return true;
        return false;
    }

    /// <summary>A member that is renamed, or becomes a private field, often leaves a property with its name behind.</summary>
    private readonly void FindFormerlySerialized()
    {
        foreach (string name in _members.Unserialized)
        {
            if (reader.FindMember(head, name) is not int offset || Renamed(name) is not { } member
                || _found[member.Index].Name is not null) continue;
            if (offset > 0) _found[member.Index] = new(name, offset);
            else if (reader.FindMember(head, MemberCodec.ExactPrefix + name) is int exact) ReadExact(member, name, exact);
            if (offset > 0) continue;
            Utf8JsonReader defaults = reader.OpenAt(reader.FindMember(head, "$defaults")!.Value);
            ReadDefaults(ref defaults, only: name);
        }
    }

    /// <param name="name">Becomes the member's own name, if only its case differs.</param>
    private readonly MemberCodec? Named(ref string name)
    {
        if (!_members.Has(name, out MemberCodec? member)) return Renamed(name);
        name = member?.Name ?? name;
        return member;
    }

    private readonly MemberCodec? Renamed(string name) =>
        reader.PresentNameOf(_members.Former, name) is { } present && _members.Has(present, out MemberCodec? member)
            ? member
            : null;

    /// <summary>If an object has two names of one id, one is a getter. Those are public, and are written last.</summary>
    private readonly bool TryFind(MemberCodec member, string name, int offset)
    {
        if (_found[member.Index].Name is { } earlier && earlier != name && !name.StartsWith('#')) return false;
        _found[member.Index] = new(name, offset);
        return true;
    }

    private void Construct()
    {
        foreach (MemberCodec member in _members.All)
            if (member.Parameter >= 0 && TryReadSkipped(member)) _arguments![member.Parameter] = _found[member.Index].Value;
        _target = codec.Maker.Construct(_target, _arguments!);
        _arguments = null;
        if (codec.Type.IsValueType) reader.Add(head, _target);
        codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
    }

    private readonly void Assign(MemberCodec member)
    {
        ref Found found = ref _found[member.Index];
        if (found.Name is null || found.IsAssigned) return;
        if (!member.Access.CanAssign
            && (found.Offset == 0 || member.Access.KeptBy(_target) is not { } kept || reader.HasRead(kept))) return;
        if (!TryReadSkipped(member) || found.IsAssigned) return;
        if (member.Parameter >= 0) member.Access.Overwrite(_target, found.Value);
        else member.Access.Set(_target, found.Value);
        found.IsAssigned = true;
        if (!member.Access.IsFacade) return;
        foreach (MemberCodec other in _members.All)
            if (_found[other.Index].IsAssigned && other.Access.IsHidden) other.Access.Set(_target, _found[other.Index].Value);
    }

    /// <returns>False if the object has no value for the member.</returns>
    private readonly bool TryReadSkipped(MemberCodec member)
    {
        ref Found found = ref _found[member.Index];
        if (found.Offset == 0) return found.Name is not null;
        (int outer, reader.Origin) = (reader.Origin, found.Offset);
        try
        {
            Utf8JsonReader json = reader.OpenAt(found.Offset);
            ReadValue(ref json, member);
        }
        catch (Exception failure) when (IsMismatch(failure) && (found.Name != member.Name || member.IsComputed))
        {
            // The id, or the getter, now has another type.
            if (reader.Unknown is []) reader.Codecs.Log.Drops(codec.Type, found.Name!);
            found = default;
        }
        finally
        {
            reader.Origin = outer;
        }
        return found.Name is not null;
    }

    private readonly void ReadValue(ref Utf8JsonReader json, MemberCodec member)
    {
        bool mayFill = json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray
            || (member.Property.Converter is not null && json.TokenType != JsonTokenType.Null);
        object? initial = mayFill && _arguments is null ? member.Access.InitialOf(_target) : null;
        try
        {
            object? value = json.TokenType == JsonTokenType.Null ? null
                : member.Property.Converter is { } converter ? reader.ReadByJsonNet(ref json, member.Declared, initial, converter)
                : reader.Read(ref json, member.Declared, initial);
            _found[member.Index] = new(_found[member.Index].Name, Value: value ?? member.Access.Default,
                IsAssigned: initial is not null && value == member.Access.Get(_target));
        }
        catch (Exception failure) when (IsMismatch(failure) && failure.Source != NamesMember)
        {
            throw new JsonSerializationException($"'{member}' cannot be read. {failure.Message}", failure)
            {
                Source = NamesMember,
            };
        }
    }

    /// <summary>What the stored object has for one member.</summary>
    /// <param name="Name">The stored name; null if the object lacks the member.</param>
    /// <param name="Offset">Where the value stands, until it has been read.</param>
    private record struct Found(string? Name, int Offset = 0, object? Value = null, bool IsAssigned = false);
}
