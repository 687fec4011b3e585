using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Reads all states of a small store, to find the changed types that no stored value has.</summary>
/// <remarks>A write records every type that its class can hold, so that later writes cost nothing. A silo that runs may
/// therefore store any of them, and a survey counts only while there is no other silo.</remarks>
internal sealed class StateSurvey(
    SiloStates states, DeclaredKinds kinds, ILocalSiloDetails local, IClusterMembershipService membership)
{
    private const int MaxRows = 10_000;

    /// <summary>The other rows that may have values in the default JSON.</summary>
    private static readonly string[] s_unread = [DeclaredKind.Transactional, DeclaredKind.Events, "state", "moves"];

    /// <returns>The types of these changes that no state holds. None if the survey cannot tell.</returns>
    public async Task<Type[]> FindUnheldAsync(IEnumerable<TypeChange> changes, CancellationToken token)
    {
        Type[] changed = [.. changes.Select(change => change.Shape).OfType<TypeShape>()
            .Where(shape => shape.Format == StoredFormat.Json).Select(shape => shape.Type).Distinct()];
        if (changed is [] || !await IsAloneAsync(token) || await HasUnreadRowsAsync()) return [];

        var held = new HeldTypes();
        List<RecordedKind> recorded = await kinds.ReadAllAsync(Consistency.Linearizable, token);
        var all = KeyRange.Prefix(ProviderKeys.Prefix(DeclaredKind.Grains, states.Service));
        int rows = 0;
        await foreach (KeyValueEntry row in states.Rows.Store.ScanAsync(all, new() { KeysOnly = true }, token))
        {
            if (++rows > MaxRows || !await TryAddAsync(row.Key, recorded, held, token)) return [];
            if (Array.TrueForAll(changed, held.Contains)) return [];
        }
        return await IsAloneAsync(token) ? Array.FindAll(changed, type => !held.Contains(type)) : [];
    }

    /// <summary>Whether builds have declared a kind, and only with types such as <c>int</c>.</summary>
    private static bool HasNoOwnTypes(StateKind kind, List<RecordedKind> recorded)
    {
        DeclaredKind[] declared = [.. recorded.Select(one => one.Kind).Where(one => one.Kind == kind)];
        return declared is not []
            && !declared.Any(one => one.HasOwnClass || one.Class.Contains("System.Object", StringComparison.Ordinal));
    }

    private async Task<bool> IsAloneAsync(CancellationToken token)
    {
        await membership.Refresh(default, token);
        return membership.CurrentSnapshot.Members.Values.All(
            silo => silo.Status == SiloStatus.Dead || silo.SiloAddress.Endpoint.Equals(local.SiloAddress.Endpoint));
    }

    /// <summary>The events of a feed have states too.</summary>
    private async Task<bool> HasUnreadRowsAsync()
    {
        var data = new StoredData(states.Rows.Store, Consistency.Linearizable);
        foreach (string folder in s_unread)
            if (await data.HasKeyAsync(ProviderKeys.Prefix(folder, states.Service))) return true;
        return states.AllRules.Any(rules => rules.HasRecorders);
    }

    /// <returns>False if the row may hold types that this build cannot see.</returns>
    private async Task<bool> TryAddAsync(
        ReadOnlyMemory<byte> key, List<RecordedKind> recorded, HeldTypes held, CancellationToken token)
    {
        if (CollectionAddress.ParseHead(key.Span) is not null) return false;
        if (StateAddress.Parse(key.Span) is not { } address)
            return ProviderKeys.Describe(key).Split('/') is not [.., "history", _];
        if (await states.Rows.ReadAsync(address, token) is not { Value: { } stored }) return true;

        Type? declared = states.Classes.FindDeclared(address.Kind);
        if (declared is null) return HasNoOwnTypes(address.Kind, recorded);
        if (states.OptionsOf(address.Kind) is not { GrainStorageSerializer: StateJson json } options) return false;
        if (options.FormerSerializerOf?.Invoke(stored) is { } former && former != json) return false;

        object holder = new();
        try
        {
            held.Add(await states.RulesFor(declared).ReadAsync(json, stored, holder, token));
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            // The change itself may make the state unreadable, and the refusal then names it.
            return false;
        }
        return !json.Codecs.Unknown.HasLeftOut(holder);
    }
}
