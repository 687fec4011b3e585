using Newtonsoft.Json.Serialization;
using Orleans.Raft.KeyValue;
using JsonTokenType = System.Text.Json.JsonTokenType;

namespace Orleans.Raft.Server;

/// <summary>
/// Makes each <c>$defaults</c> of an edited state agree with the members beside it. Version 0.4.0 ignores a stored
/// zero, false or null that the list does not name, and any other value that it does name. Only the class tells which values
/// are defaults: 0 is one for an <c>int</c>, but not for an <c>int?</c>. The binary copies for 0.4.0 are renewed too.
/// </summary>
internal sealed class EditedDefaults(StateReader reader) : JsonRewriter(reader)
{
    /// <param name="state">Well-formed JSON, which the class has just read.</param>
    /// <returns>Null if the state needs no change.</returns>
    public static byte[]? Fix(StateCodecs codecs, ReadOnlyMemory<byte> state, Type declared) => LargeStack.IfNeeded(() =>
    {
        var edit = new EditedDefaults(KeptCollections.ReadUnshared(() =>
        {
            var whole = new StateReader(codecs, state, new(codecs, mayLoad: false)) { Copies = [] };
            whole.Read(declared);
            return whole;
        }));
        foreach ((int offset, object? value) in edit.Reader.Copies!)
        {
            byte[] copy = codecs.Binary.TryWrite(value, out _) ?? throw new KeyValueArgumentException("BadArgument",
                $"Orleans cannot serialize the {value?.GetType()} in '$json', so nothing was written.");
            edit.Replace(StoredValue.Parse(state, offset), Convert.ToBase64String(copy));
        }
        return edit.Rewrite(state, declared);
    });

    protected override IEnumerable<(StoredValue, JsonProperty?)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed)
    {
        Dictionary<JsonProperty, StoredMember> members = Reader.Names.Match(stored, owner);
        FixList(stored, members);
        return NestedParts(stored, owner, members);
    }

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
