using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Decides which grains a source's row belongs to.</summary>
/// <param name="generic">The states of generic grain classes, whose grain types are not known. Null for a move out, where
/// the store names all grains.</param>
internal sealed class RowOwners(string provider, CopyOptions options, (string Name, Type Class)[]? generic)
{
    public static string Explain(ListedState listed) => listed.Fitting.Length == 0
        ? "no grain class is known to have it. Name it with AddState, or leave it behind with Choose"
        : "it does not show its grain. Name the grain with Choose" + (listed.Candidates.Length == 0
            ? ""
            : $"; likely ones: {string.Join(", ", listed.Candidates.Select(one => one.Grain))}");

    /// <summary>Providers may share a database.</summary>
    public bool IsOwn((KnownState State, GrainId Grain) owner) => owner.State.ProviderOf(owner.Grain) == provider;

    /// <returns>Null if they are not known. Empty if the application leaves the row behind.</returns>
    public (KnownState State, GrainId Grain)[]? Find(ListedState listed)
    {
        if (listed.Candidates.Length > 0 && !MayBeOfUnknownType(listed)
            && ((listed.Candidates.Length == 1 && !listed.IsKeyUnclear) || !Array.Exists(listed.Candidates, MayBeOwn)))
            return listed.Candidates;
        var unclear = new UnclearState(listed.Description, [.. listed.Candidates.Select(one => one.Grain)]);
        return options.Choose?.Invoke(unclear)?.Distinct().Select(grain => (
            listed.Fitting.Where(state => state.GrainType == grain.Type).MaxBy(state => IsOwn((state, grain)))
                ?? throw new InvalidOperationException($"Choose has named {grain} for the state {listed.Description}, "
                    + "but no such state of that grain is known. Name it with AddState."),
            grain)).ToArray();

        // The key of a stream's subscriptions names their provider, so an unclear key leaves that open too.
        bool MayBeOwn((KnownState State, GrainId Grain) one) => IsOwn(one)
            || (listed.IsKeyUnclear && one.State.IsSubscriptions);
    }

    /// <summary>Whether a row has a class that no candidate has, or could be a generic grain's.</summary>
    private bool MayBeOfUnknownType(ListedState listed) => generic is not null && listed.Untyped is var (name, stored)
        && ((stored is not "" && !listed.Candidates.Any(one => KnownState.NameOf(one.State.Declared.StateClass) == stored))
            || generic.Any(state => SourceKeys.AdoNetName(state.Name) == name && (stored is ""
                || state.Class.IsGenericParameter || state.Class.IsArray || KnownState.NameOf(state.Class) == stored)));
}
