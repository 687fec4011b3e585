using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
using Orleans.Runtime.Placement;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Makes a client's call on this silo. If this one lacks the class or the index, it asks the others.</summary>
/// <remarks>A grain whose key is a silo's address runs on that silo, and asks nobody else.</remarks>
[Reentrant, GrainType(ExpiryRulesAttribute.GrainTypeName), ExpiryRules, UniqueIndexes, IndexBuilds]
internal sealed class StatesGrain(IClusterMembershipService membership, GrainClassMap classes) : Grain, IStatesGrain
{
    /// <summary>A silo that has died, and is not declared dead yet, must not hold up the others' lists.</summary>
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(3);

    private SiloStateCalls? Calls => ServiceProvider.GetService<SiloStateCalls>();

    private bool AsksNobody => this.GetPrimaryKeyString().Contains('@');

    private IEnumerable<ClusterMember> Silos =>
        membership.CurrentSnapshot.Members.Values.Where(silo => silo.Status == SiloStatus.Active);

    public Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken) => AskAsync(
        calls => calls.List<T>(type, name, provider, after, cancellationToken),
        other => other.List<T>(type, name, provider, after, cancellationToken));

    public Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken) =>
        AskAsync(calls => calls.Query<T>(query, cancellationToken), other => other.Query<T>(query, cancellationToken));

    public Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken)
        where T : class, new() => AskAsync(
        calls => calls.TryDeleteTransactional<T>(grain, name, provider, cancellationToken),
        other => other.TryDeleteTransactional<T>(grain, name, provider, cancellationToken));

    public Task<(bool Applied, long Version)?> Put(
        byte[] rowKey, byte[]? wholeId, byte[]? value, string? etag, CancellationToken cancellationToken) =>
        AskAsync<(bool, long)?>(
            async calls => StateAddress.Parse(rowKey) is { OldHash: null } address && await calls.PutAsync(
                address with { WholeId = wholeId }, value is null ? default(ReadOnlyMemory<byte>?) : value,
                RecordVersion.Parse(etag), cancellationToken) is { } write
                ? (write.Applied, write.Version.Number)
                : null,
            other => other.Put(rowKey, wholeId, value, etag, cancellationToken));

    public Task<(int Rows, string[] Problems, byte[]? Next)?> Check(
        string service, long index, byte[]? after, CancellationToken cancellationToken) =>
        AskAsync<(int, string[], byte[]?)?>(
            async calls => await calls.CheckAsync(service, index, after, cancellationToken) is { } check
                ? (check.Rows, check.Problems, check.Next)
                : null,
            other => other.Check(service, index, after, cancellationToken));

    public Task<StatePage<byte[]>?> FindStep(
        string service, string stateClass, IndexQuery query, CancellationToken cancellationToken) => AskAsync(
        calls => calls.FindAsync(service, stateClass, query, cancellationToken),
        other => other.FindStep(service, stateClass, query, cancellationToken));

    public Task<byte?> FindKeyKind(byte[] grainType, CancellationToken cancellationToken) => AskAsync(
        _ => Task.FromResult(GrainClasses.Find(new GrainType(grainType), classes) is { } grain
            ? (byte?)GrainClasses.KeyKindOf(grain)
            : null),
        other => other.FindKeyKind(grainType, cancellationToken));

    public Task<VersionPage<T>?> History<T>(VersionQuery query, CancellationToken cancellationToken) =>
        AskAsync(calls => calls.History<T>(query, cancellationToken), other => other.History<T>(query, cancellationToken));

    public Task<long?> EraseHistory(GrainId grain, CancellationToken cancellationToken) =>
        AskAsync(calls => calls.EraseHistory(grain, cancellationToken), other => other.EraseHistory(grain, cancellationToken));

    public Task<bool?> Erase(string? service, GrainId grain, CancellationToken cancellationToken) => AskAsync(
        calls => calls.Erase(service, grain, cancellationToken),
        other => other.Erase(service, grain, cancellationToken));

    public Task<byte[]?> DecodeChange(byte[] stored, CancellationToken cancellationToken) => AskAsync(
        async calls => await calls.Recorded.DecodeAsync(stored, cancellationToken) is { } change
            ? ServiceProvider.GetRequiredService<Serializer>().SerializeToArray(change)
            : null,
        other => other.DecodeChange(stored, cancellationToken));

    public async Task<SlowList[]> ListSlow(CancellationToken cancellationToken)
    {
        var self = ServiceProvider.GetRequiredService<ILocalSiloDetails>();
        var own = new SlowList(self.Name, ServiceProvider.GetService<SiloStates>()?.Slow.List() ?? []);
        if (AsksNobody) return [own];
        IEnumerable<ClusterMember> others = Silos.Where(silo => !silo.SiloAddress.Equals(self.SiloAddress));
        return [own, .. await Together.AllAsync(others.Select(ListOfAsync))];

        async Task<SlowList> ListOfAsync(ClusterMember silo)
        {
            try
            {
                // Orleans places the grain elsewhere if that silo does not have its class.
                return await GrainOn(silo).ListSlow(cancellationToken).WaitAsync(ListTimeout, cancellationToken)
                    is [var list] && list.Silo == silo.Name ? list : new(silo.Name, Requests: null);
            }
            catch (Exception failure) when (failure is TimeoutException or OrleansException or KvGrainException)
            {
                return new(silo.Name, Requests: null);
            }
        }
    }

    /// <summary>The next call must be one to this grain.</summary>
    private IStatesGrain GrainOn(ClusterMember silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.SiloAddress);
        return GrainFactory.GetGrain<IStatesGrain>(silo.SiloAddress.ToParsableString());
    }

    private async Task<T?> AskAsync<T>(Func<SiloStateCalls, Task<T?>> here, Func<IStatesGrain, Task<T?>> elsewhere)
    {
        // The client has the call's one span, so the reads here must not add theirs.
        Activity? caller = Activity.Current;
        Activity.Current = null;
        // The work leaves the grain's one thread free for other clients.
        if (Calls is { } calls && await ProviderRuntime.System.Start(() => here(calls)) is { } own) return own;
        Activity.Current = caller;
        if (AsksNobody) return default;
        foreach (ClusterMember silo in Silos)
            if (await elsewhere(GrainOn(silo)) is { } found) return found;
        return default;
    }
}
