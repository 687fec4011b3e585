using System.Text;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Finds the members of an edited state that no build has had. They are misspelt, so the member that the
/// operator meant would lose its value.</summary>
internal sealed class StrayMembers(StateReader reader) : JsonRewriter(reader)
{
    private readonly List<(JsonObjectContract Owner, string Name)> _unknown = [];

    /// <param name="edited">Well-formed JSON, which the class has just read.</param>
    /// <param name="stored">The state that the edit replaces. Its members may stay, whoever has written them.</param>
    /// <exception cref="KeyValueArgumentException">The edit adds such a member.</exception>
    public static async Task RequireNoneAsync(StateCodecs codecs, ReadOnlyMemory<byte> edited, Type declared,
        ReadOnlyMemory<byte>? stored, CancellationToken token)
    {
        string before = stored is { } old ? Encoding.UTF8.GetString(old.Span) : "";
        foreach ((JsonObjectContract owner, string name) in Find(codecs, edited, declared))
        {
            if (before.Contains($"\"{name}\"", StringComparison.Ordinal)) continue;
            // A newer build may have added the member since this silo has read the names.
            FormerNames names = codecs.Classes.NamesOf(owner);
            await names.LoadAsync(token);
            if (names.CountIds(name) > 0 || names.Log?.Has(name) == true) continue;

            string members = string.Join(", ", MemberLog.MembersOf(owner).Select(member => member.PropertyName));
            throw new KeyValueArgumentException("BadArgument",
                $"No build of {owner.CreatedType} has a member '{name}', so nothing was written. It has {members}.");
        }
    }

    protected override IEnumerable<(StoredValue, JsonProperty?)> VisitObject(
        StoredValue stored, JsonObjectContract owner, bool isConstructed)
    {
        List<StoredMember> unknown = [];
        Dictionary<JsonProperty, StoredMember> members = Reader.Names.Match(stored, owner, unknown);
        _unknown.AddRange(unknown.Where(member => member.Value is not null).Select(member => (owner, member.Name)));
        return NestedParts(stored, owner, members);
    }

    private static IEnumerable<(JsonObjectContract, string)> Find(
        StateCodecs codecs, ReadOnlyMemory<byte> edited, Type declared) => LargeStack.IfNeeded(() =>
    {
        var search = new StrayMembers(new StateReader(codecs, edited, new(codecs, mayLoad: false)));
        search.Rewrite(edited, declared);
        return search._unknown.Distinct();
    });
}
