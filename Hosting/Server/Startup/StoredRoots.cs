using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The format in which a silo's journals keep their values. The package for journals registers it.</summary>
internal sealed record JournalFormat(StoredFormat Format);

/// <summary>The types that this build's grains declare for their data, and what the store has of that data.</summary>
internal sealed class StoredRoots(DeclaredKinds kinds, SiloStates states,
    IOptionsMonitor<OrleansRaftTransactionalStateOptions> transactional, JournalFormat? journals = null)
{
    /// <summary>Each with the data that has its values. That may lie in another provider until a migration.</summary>
    public (StoredRoot Root, DeclaredKind Kind)[] All => field ??=
    [
        .. from kind in kinds.Hosted
           from type in kind.Values
           select (RootOf(type, kind), kind),
    ];

    /// <summary>Looks for one row of each kind that has the type.</summary>
    public async Task<bool> HasDataAsync(StoredRoot root)
    {
        var data = new StoredData(states.Rows.Store, Consistency.Linearizable);
        foreach ((_, DeclaredKind kind) in All.Where(one => one.Root == root && kinds.Own.Contains(one.Kind)))
            if (await data.HasAsync(kind)) return true;
        return false;
    }

    /// <summary>Finds the stored states whose class this build declares as one that cannot read them.</summary>
    public async Task<List<TypeChange>> FindOtherClassesAsync(
        ValueChanges values, SharedRows stored, CancellationToken token)
    {
        List<TypeChange> changes = [];
        ILookup<string, string> recorded = await kinds.ReadClassesAsync(token);
        var data = new StoredData(states.Rows.Store, Consistency.Linearizable);
        foreach ((StoredRoot root, DeclaredKind kind) in All.Where(one => one.Kind.Class != ""))
        {
            if (!kinds.Own.Contains(kind)) continue;
            string[] retired = stored.HistoryOf((StoredFormat.Json, RetiredRowOf(kind)))?.Retired ?? [];
            string[] earlier = [.. retired.Union(recorded[kind.Path])];
            if (retired.Contains(kind.Class))
            {
                changes.Add(ChangeOf(kind, MemberChanges.OtherType, earlier));
                continue;
            }
            // A build with this class has served, so this may be a rollback.
            if (earlier.Contains(kind.Class)) continue;
            string? reason = earlier.Except(retired)
                .Select(before => ProviderKeys.TextOf(before) ?? before)
                .Select(before => kind.Folder == DeclaredKind.EntryKeys
                    ? EntryKeyType.WhyUnreadable(before, root.Type)
                    : WhyUnreadable(before, root, values))
                .FirstOrDefault(why => why is not null);
            if (reason is not null && await data.HasAsync(kind)) changes.Add(ChangeOf(kind, reason, earlier));
        }
        return changes;
    }

    /// <summary>Silos look for a type with the name of each such row, so the name must be a plain one.</summary>
    public static string RetiredRowOf(DeclaredKind kind) => $"state{TypeShape.ChecksumOf([kind.Path])}(classes)";

    /// <param name="earlier">The classes that builds have declared for the state.</param>
    private static TypeChange ChangeOf(DeclaredKind kind, string reason, string[] earlier)
    {
        (string type, string name) = kind.Names;
        string acceptance = $"{type}/{name}@{TypeShape.ChecksumOf([kind.Class])}";
        string noun = kind.IsOfCollection ? "collection" : "state";
        reason = reason.Replace("add a state with", $"add a {noun} with", StringComparison.Ordinal);
        return new($"The {noun} '{name}' of the grain type '{type}'", reason, acceptance)
        {
            RetiredRow = RetiredRowOf(kind),
            RetiredClasses = [.. earlier.Except([kind.Class])],
        };
    }

    /// <summary>Whether two collections differ in their nesting, or the items of the second have lost their nulls.
    /// </summary>
    private static bool HasOtherItems(string before, string now)
    {
        const string Optional = "System.Nullable`1[";
        int lostNulls = before.AsSpan().Count(Optional) - now.AsSpan().Count(Optional);
        int lostLevels = before.AsSpan().Count('[') - now.AsSpan().Count('[') - lostNulls;
        return lostLevels != 0 || lostNulls > 0;
    }

    /// <param name="before">As <see cref="ClassNames.AliasOf"/> has named the class.</param>
    private static string? WhyUnreadable(string before, StoredRoot root, ValueChanges values)
    {
        bool wasCollection = before.EndsWith("[]", StringComparison.Ordinal)
            || before.StartsWith("System.Collections.", StringComparison.Ordinal);
        bool isCollection = ShapeMembers.FormOf(root.Type) == ValueForm.Collection && !MemberIds.IsOwn(root.Type);
        bool hasOtherCollection = wasCollection && root.Format == StoredFormat.Binary && !root.Type.IsInterface
            && before.Split('[')[0] != ClassNames.AliasOf(root.Type).Split('[')[0] && !root.Type.IsArray;
        string[] leaves = [.. before.Split(['[', ']', ','], StringSplitOptions.RemoveEmptyEntries)
            .Where(part => !part.Contains('`'))];
        bool hasOtherItems = wasCollection && HasOtherItems(before, ClassNames.AliasOf(root.Type));
        string? reason = wasCollection != isCollection || hasOtherCollection || hasOtherItems
            ? $"it was stored as a {before}. {ValueChanges.HowToChange}"
            : values.WhyUnreadable(leaves, root.Type, root.Format);
        return reason?.Replace(ValueChanges.HowToChange,
            "Keep its type, and add a state with a new name for the new type", StringComparison.Ordinal);
    }

    /// <summary>The provider of a journaled grain records its own format when it first writes.</summary>
    private StoredRoot RootOf(Type type, DeclaredKind kind)
    {
        if (kind.Folder == DeclaredKind.Journals && journals is not null)
            return new(type, journals.Format, IsRewritten: true);
        // The keys of entries have the numbers of their enums.
        if (kind.Folder == DeclaredKind.EntryKeys) return new(type, StoredFormat.Binary);

        OrleansRaftStateOptions? options = kind.Folder switch
        {
            DeclaredKind.Grains => states.OptionsOf(kind.Kind),
            DeclaredKind.Entries => states.OptionsOf(kind.Kind with { Provider = kind.Storage! }),
            DeclaredKind.Transactional => transactional.Get(ProviderKeys.TextOf(kind.Kind.Provider)),
            _ => null,
        };
        return options is null ? new(type, StoredFormat.Json) : options.RootOf(type);
    }
}
