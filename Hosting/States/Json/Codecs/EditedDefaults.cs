using Newtonsoft.Json.Serialization;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using JsonConverter = Newtonsoft.Json.JsonConverter;
using JsonTokenType = System.Text.Json.JsonTokenType;

namespace Orleans.Raft.States;

/// <summary>
/// Makes each <c>$defaults</c> of an edited state agree with the members beside it. Only the class tells which values
/// are defaults: 0 is one for an <c>int</c>, but not for an <c>int?</c>.
/// </summary>
internal sealed class EditedDefaults(StateReader reader, ReadOnlyMemory<byte> before) : JsonRewriter(reader)
{
    private Dictionary<string, int>? _offsetsBefore;

    /// <param name="edited">Well-formed JSON, which the class has just read.</param>
    /// <param name="stored">The state that the edit replaces, if there is one.</param>
    /// <returns>Null if the state needs no change.</returns>
    /// <exception cref="KeyValueArgumentException">The edit cannot be applied exactly.</exception>
    public static byte[]? Fix(
        StateCodecs codecs, ReadOnlyMemory<byte> edited, Type declared, ReadOnlyMemory<byte>? stored = null) =>
        LargeStack.IfNeeded(() =>
        {
            ReadOnlyMemory<byte> before = stored is { } old && JsonText.IsJson(old.Span) ? old : default;
            ReadOnlyMemory<byte> state = EditedExact.Carry(codecs, before, edited);
            if (Begin(codecs, state, declared, before).Rewrite(state, declared) is { } agreeing)
                state = EditedExact.Renew(state, agreeing);
            return state.Span.SequenceEqual(edited.Span) ? null : state.ToArray();
        });

    protected override IEnumerable<(StoredValue, JsonProperty?)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed)
    {
        Dictionary<JsonProperty, StoredMember> members = Reader.Names.Match(stored, owner);
        RequireNoEditedView(stored, owner, members);
        FixList(stored, members);
        return NestedParts(stored, owner, members);
    }

    private static EditedDefaults Begin(
        StateCodecs codecs, ReadOnlyMemory<byte> state, Type declared, ReadOnlyMemory<byte> before)
    {
        var edit = new EditedDefaults(KeptCollections.ReadUnshared(() =>
        {
            var whole = new StateReader(codecs, state, new(codecs, mayLoad: false)) { Copies = [] };
            whole.Read(declared);
            return whole;
        }), before);
        // No read uses such a copy, and it would keep what the edit has removed.
        foreach (int offset in edit.Reader.Copies!) edit.Replace(StoredValue.Parse(state, offset), "");
        return edit;
    }

    /// <summary>A read lets the stored members win over a property that shows them. So each edited property must have
    /// its new value after a read.</summary>
    private void RequireNoEditedView(
        StoredValue edited, JsonObjectContract owner, Dictionary<JsonProperty, StoredMember> members)
    {
        (StateMember Member, StoredValue Value)[] views = [.. members
            .Where(one => one is { Key: { Readable: true, ValueProvider: StateMember { IsFacade: true } } }
                && one.Value.Value is not null)
            .Select(one => ((StateMember)one.Key.ValueProvider!, one.Value.Value!))];
        if (views is [] || before.IsEmpty || edited["$id"]?.Text is not { } id
            || !(_offsetsBefore ??= StateReader.FindIds(before.Span)).TryGetValue(id, out int offset)) return;
        StoredValue old = StoredValue.Parse(before, offset);
        StoredValue[] changed = [.. edited.Parts.Where(part => !part.Name!.StartsWith('$')
            && (old[part.Name] is not { } was || ExactChecksums.Of(was.Bytes) != ExactChecksums.Of(part.Bytes)))];
        object? read = null;
        foreach ((StateMember view, StoredValue value) in views.Where(one => changed.Contains(one.Value)))
        {
            read ??= ReadAlone(edited, owner.CreatedType, converter: null);
            object? shown = ApplicationCode.ResultOf(() => view.Get(read!));
            if (StateComparison.AreAlike(shown, ReadAlone(value, view.Type, view.Property.Converter))) continue;
            // A view that uses the clock differs in each version of a state, and an operator may put an earlier one.
            if (changed.Except(views.Select(one => one.Value)).Any()
                && !StateComparison.AreAlike(shown, ApplicationCode.ResultOf(() => view.Get(read!)))) continue;
            throw new KeyValueArgumentException("BadArgument", $"'{value.Name}' would not have its edited value, so "
                + "nothing was written. If it only shows other members, edit those, and leave it as it was or out.");
        }
    }

    /// <returns>Null if the value cannot be read.</returns>
    private object? ReadAlone(StoredValue value, Type type, JsonConverter? converter) =>
        ApplicationCode.ResultOf(() => Codecs.IsCompiled
            ? new StateReader(Codecs, Reader.Stored, Reader.Names).ReadAt(value.Start, Codecs.Of(type), null, converter)
            : Codecs.Json.Read(value.Bytes, type, converter: converter));

    private void FixList(StoredValue stored, Dictionary<JsonProperty, StoredMember> members)
    {
        ILookup<bool?, string> byIsDefault = members
            .Where(one => one is { Key.ValueProvider: StateMember { CanAssign: true }, Value.Value: not null })
            .ToLookup(one => IsDefault(one.Value.Value!, (StateMember)one.Key.ValueProvider!), one => one.Value.Name);
        StoredValue? list = stored["$defaults"];
        string listed = list?.Text ?? "";
        string names = string.Join(',',
            listed.Split(',', StringSplitOptions.RemoveEmptyEntries).Except(byIsDefault[false]).Union(byIsDefault[true]));
        if (names == listed || byIsDefault.Count == 0) return;
        int end = stored.Parts[^1].End;
        if (list is null) Replace(end, end, [.. ",\"$defaults\":"u8, .. JsonOutput.Quote(names)]);
        else if (names is "" or DefaultsMember.Nulls) Remove(stored, list);
        else Replace(list, names);
    }

    /// <returns>Null if the value cannot be read without the rest of the state. The list then stays as it is.</returns>
    private bool? IsDefault(StoredValue stored, StateMember member)
    {
        if (stored.Kind == JsonTokenType.Null && (member.Default is null || member.Property.Converter is null)) return true;
        // A struct that refers to an object is no default, but could be read as one without the rest of the state.
        if (member.Default is null || stored.Bytes.IndexOf("\"$ref\""u8) >= 0) return false;
        return ApplicationCode.ResultOf<bool?>(() =>
            member.Default.Equals(Reader.ReadAt(stored.Start, Codecs.Of(member.Type), converter: member.Property.Converter)));
    }
}
