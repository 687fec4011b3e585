using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;

namespace Orleans.Raft.Server;

/// <summary>Reads one object. Each stored member ends with its stored value, whatever initial values, the constructor
/// and the setters of other members do.</summary>
internal struct ObjectReader(ObjectCodec codec, StateReader reader, ValueHead head)
{
    private const int InDefaults = -1;

    private readonly ClassMembers _members = codec.Members;

    // For each member. The offset is zero if the stored object lacks it.
    private readonly (object? Value, int Offset, bool IsRenamed)[] _stored = new (object?, int, bool)[codec.Members.All.Length];
    private object _target = null!;

    // Not null until the constructor has run.
    private object?[]? _arguments;

    // The members that wait for the constructor, because their initial objects may have to be filled.
    private List<(MemberCodec Member, int Offset)>? _waiting;

    /// <summary>A missing class is never skipped: the error tells how to get its value back.</summary>
    public static bool IsMismatch(Exception failure) =>
        failure is Newtonsoft.Json.JsonException && failure.GetBaseException() is not MissingClassException;

    /// <param name="existing">The object to fill. A struct is given only if its default is stored.</param>
    public object Read(ref Utf8JsonReader json, object? existing)
    {
        _target = existing ?? codec.Maker.Begin();
        bool constructs = existing is null && codec.Maker.UsesParameters, hasCallbacks = existing is not ValueType;
        _arguments = constructs ? codec.Maker.NewArguments() : null;
        if (!constructs || !codec.Type.IsValueType) reader.Add(head, _target);
        if (!constructs && hasCallbacks) codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
        (List<object>? outer, MemberCodec? holder) = (reader.InArguments, reader.Member);
        if (constructs && codec.Maker.MayChangeArguments) reader.InArguments = [];
        for (int next = 0; json.TokenType == JsonTokenType.PropertyName; json.Read())
        {
            if (_members.Find(json.ValueSpan, ref next) is { } member) ReadMember(ref json, member);
            else if (json.ValueSpan.SequenceEqual("$defaults"u8)) ReadDefaults(ref json);
            else ReadOther(ref json);
        }
        if (_members.Others is not []) ReadFormerlyStored();
        Exception? failure = constructs ? Construct(outer) : null;
        foreach (MemberCodec member in _members.RunCode ? _members.Serialized : [])
            if (_stored[member.Index] is (var value, not 0, _)) member.Restore(_target, value);
        if (failure is not null) DoWithoutConstructor(failure);
        foreach (MemberCodec getter in _members.Computed) Fill(getter);
        if (hasCallbacks && !reader.IsTwin) codec.Call(codec.Contract.OnDeserializedCallbacks, _target);
        reader.Member = holder;
        return _target;
    }

    /// <returns>What the constructor has thrown.</returns>
    private Exception? Construct(List<object>? outer)
    {
        List<Action>? repairs = codec.Maker.MayChangeArguments ? reader.SnapshotArguments(_target) : null;
        Exception? failure = codec.Maker.Construct(ref _target, _arguments!);
        repairs?.ForEach(repair => repair());
        if (repairs is not null) outer?.AddRange(reader.InArguments!);
        (_arguments, reader.InArguments) = (null, outer);
        if (codec.Type.IsValueType) reader.Add(head, _target);
        codec.Call(codec.Contract.OnDeserializingCallbacks, _target);
        foreach (MemberCodec member in _members.All)
        {
            (object? value, int offset, _) = _stored[member.Index];
            if (offset == 0 || member.IsComputed || !member.Access.CanAssign || member.Holds(_target, value)) continue;
            _stored[member.Index].Value = member.Access.Overwrite(
                _target, value, wasArgument: failure is null && member.Parameter >= 0, reader.HasExact(offset));
        }
        if (_waiting is not null)
            foreach ((MemberCodec member, int offset) in _waiting) ReadIfPossible(member.Name, member, offset);
        return failure;
    }

    /// <summary>A value that only the constructor takes is lost, unless its getter returns it. So are the
    /// contents of an object that only the constructor creates.</summary>
    private readonly void DoWithoutConstructor(Exception failure)
    {
        reader.Failure = failure;
        foreach (MemberCodec member in _members.Others)
        {
            if (member.Access.CanAssign || _stored[member.Index] is not (var value, > 0 and int offset, _)) continue;
            bool isLost = member.Parameter >= 0
                ? !ObjectFields.AreAlike(member.Access.Peek(_target), value)
                : reader.HasContents(offset) && member.Access.ShowsUnstoredField && member.Access.Peek(_target) is null;
            if (isLost) throw codec.Maker.Refuse(member.Name, failure);
        }
        if (reader is { Unknown: [], IsTwin: false }) reader.Codecs.Log.SkipsConstructor(codec.Type, failure);
    }

    private void ReadMember(ref Utf8JsonReader json, MemberCodec member)
    {
        json.Read();
        if (member.IsComputed) _stored[member.Index].Offset = reader.OffsetOf(ref json);
        else if (member.IsFixed && _arguments is not null) (_waiting ??= []).Add((member, reader.OffsetOf(ref json)));
        // Such a member may hold a constant of a class that cannot be read.
        else if (member.IsFixed) ReadIfPossible(member.Name, member, reader.OffsetOf(ref json));
        if (member.IsFixed || _stored[member.Index].IsRenamed)
        {
            json.Skip();
            return;
        }
        (int offset, reader.Member) = (reader.OffsetOf(ref json), member);
        bool isNested = json.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        object? value = json.TokenType == JsonTokenType.Null ? null
            : member.ReadLeaf(ref json) is { } leaf ? leaf
            : member.Property.Converter is { } converter
                ? reader.ReadByJsonNet(ref json, member.Declared, ObjectToFill(member), converter)
                : reader.Read(ref json, member.Declared, isNested ? ObjectToFill(member) : null);
        Take(member, value, offset);
    }

    private readonly void Take(MemberCodec member, object? value, int offset, bool isRenamed = false)
    {
        if (value is null && offset != InDefaults && !member.TakesNull) return;
        _stored[member.Index] = (value, offset, isRenamed);
        if (_arguments is null)
        {
            // The setter may refuse null, or clear the object that has just been filled, so it is called only if needed.
            bool mayHarm = value is null || offset == InDefaults || (member.Access.RunsCode && value is not (ValueType or string));
            if (member.Access.CanAssign && !(mayHarm && member.Holds(_target, value))) member.Access.Assign(_target, value);
        }
        else if (member.Parameter >= 0 && value is not null)
        {
            if (value.GetType() == member.ParameterType || member.ParameterType!.IsInstanceOfType(value))
                _arguments[member.Parameter] = value;
            else if (offset > 0) _arguments[member.Parameter] = reader.ReadAt(offset, reader.Codecs.Of(member.ParameterType));
        }
    }

    /// <summary>A value beside the list wins over it.</summary>
    private readonly void ReadDefaults(ref Utf8JsonReader json)
    {
        json.Skip();
        if (json.TokenType != JsonTokenType.String) return;
        ReadOnlySpan<byte> names =
            json.ValueIsEscaped ? Encoding.UTF8.GetBytes(StateReader.TextOf(ref json)!) : json.ValueSpan;
        (int next, int nulls) = (0, names.IndexOf("$null"u8));
        foreach (Range range in names.Split((byte)','))
        {
            if (range.Start.Value == nulls) continue;
            MemberCodec? member = _members.Find(names[range], ref next);
            bool isRenamed = false;
            if (member is not { IsComputed: false }) member = FindStored(Encoding.UTF8.GetString(names[range]), out isRenamed);
            if (member is null || (_stored[member.Index] is (_, not 0, var wasRenamed) && (wasRenamed || !isRenamed))) continue;
            bool isZero = nulls >= 0 ? range.Start.Value < nulls : reader.WasZero(_members.Former, member.Property);
            if (member.HasVagueDefault && (isZero || !member.Declared.IsNullable))
                reader.Codecs.Log.Guesses($"{member}", "a new struct");
            Take(member, isZero ? member.Zero : member.Default, InDefaults, isRenamed);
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
        if (name.StartsWith(MemberCodec.ExactPrefix, StringComparison.Ordinal))
            ReadExactDefault(ref json, name[MemberCodec.ExactPrefix.Length..]);
        json.Skip();
        if (name.StartsWith('$') || !TryFindRenamed(name, out member)) return;
        var parameters = codec.Contract.CreatorParameters;
        if (member is not null) ReadIfPossible(name, member, offset);
        if (_arguments is not null && parameters.GetClosestMatchProperty(name) is { Ignored: false } parameter)
            _arguments[parameters.IndexOf(parameter)] = reader.ReadAt(offset, reader.Codecs.Of(parameter.PropertyType!));
        else if (member is null && !isKnown) reader.Codecs.Log.Drops(codec.Type, name);
    }

    /// <summary>A value that an edit by hand has given the member wins.</summary>
    private readonly void ReadExactDefault(ref Utf8JsonReader json, string name)
    {
        if (FindStored(name, out bool isRenamed) is not { } member || (_stored[member.Index].Offset > 0 && !isRenamed)) return;
        try
        {
            object? value = json.TokenType == JsonTokenType.StartObject && member.Zero is { } zero
                ? reader.Read(ref json, member.Declared, RuntimeHelpers.GetObjectValue(zero))
                : json.TokenType == JsonTokenType.String && json.TryGetBytesFromBase64(out byte[]? exact)
                    ? reader.Codecs.Binary.Read(exact)
                    : null;
            if (member.Declared.Type.IsInstanceOfType(value)) Take(member, value, InDefaults, isRenamed);
        }
        catch (Exception failure) when (failure is InvalidDataException || IsMismatch(failure))
        {
            reader.Codecs.Log.Loses($"{member}", failure.Message.TrimEnd('.'));
        }
    }

    /// <summary>A member that is renamed often leaves a property with its old name behind.</summary>
    private readonly void ReadFormerlyStored()
    {
        bool lacksMember = false;
        foreach (MemberCodec member in _members.Serialized)
            lacksMember |= _stored[member.Index].Offset == 0 && reader.TryRefresh(_members.Former, member.Name);
        foreach (MemberCodec left in lacksMember ? _members.Others : [])
        {
            (object? value, int offset, _) = _stored[left.Index];
            if (offset == 0 || !TryFindRenamed(left.Name, out MemberCodec? member) || member is null) continue;
            if (left.IsComputed) ReadIfPossible(left.Name, member, offset);
            else if ((!left.Access.CanAssign || !member.Access.IsPublic)
                && (value is null || member.Declared.Type.IsInstanceOfType(value))) Take(member, value ?? member.Default, offset);
        }
    }

    private readonly void ReadIfPossible(string name, MemberCodec member, int offset)
    {
        try
        {
            Take(member, reader.ReadAt(offset, member.Declared, ObjectToFill(member), member.Property.Converter), offset, true);
        }
        catch (Exception failure) when (IsMismatch(failure))
        {
            // The id may now belong to a member of another type.
            reader.Codecs.Log.Drops(codec.Type, name);
        }
    }

    private readonly MemberCodec? FindStored(string name, out bool isRenamed)
    {
        isRenamed = !_members.Has(name, out MemberCodec? member) || member is not { IsComputed: false };
        if (isRenamed) TryFindRenamed(name, out member);
        return member;
    }

    /// <param name="member">Null if the name's id is gone, or if the object stores it under its present name.</param>
    /// <returns>False if the name must be looked up first.</returns>
    private readonly bool TryFindRenamed(string name, out MemberCodec? member)
    {
        member = null;
        if (!reader.TryFind(_members.Former, name, out string? present)) return false;
        if (present is null) return true;
        // The present name may be that of a getter: in front of a private field, or left behind by a later build.
        if (reader.FindMember(head, present) is not { } offset || (IsField(name) && !IsField(present))
            || (_members.Former.IsNewer(name, present) && reader.FindMember(head, name) < offset))
            member = Array.Find(_members.Serialized, one => one.Name == present);
        return true;

        static bool IsField(string name) => StateContracts.IsHidden(name) || name.StartsWith('_');
    }

    /// <summary>The instance's own object if that must stay, or else a new collection with its comparer.</summary>
    private readonly object? ObjectToFill(MemberCodec member)
    {
        if (_arguments is not null || !member.Property.Readable || member.Access.Peek(_target) is not { } initial) return null;
        if (member.Access.NeedsFilling(initial) && reader.MayFill(initial, _target, member, codec, head)) return initial;
        return member.IsComputed ? null : Comparers.EmptyLike(initial);
    }

    /// <summary>A getter may show an object that is stored nowhere else.</summary>
    private readonly void Fill(MemberCodec getter)
    {
        try
        {
            int offset = _stored[getter.Index].Offset;
            if (offset <= 0 || reader.IsTwin || (getter.Property.Converter is null && !reader.HasContents(offset))) return;
            if (ObjectToFill(getter) is { } own) reader.ReadAt(offset, getter.Declared, own, getter.Property.Converter);
            else if (!codec.Maker.HasConstructor && getter.Access.Peek(_target) is null) reader.Codecs.Log.Drops(codec.Type, getter.Name);
        }
        catch (Exception failure) when (IsMismatch(failure))
        {
            reader.Codecs.Log.Drops(codec.Type, getter.Name);
        }
    }
}
