using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Runtime.Placement;

namespace Orleans.Raft.Server;

/// <summary>Makes a client's call on this silo. If this one lacks the class or the index, it asks the others.</summary>
/// <remarks>A grain whose key is a silo's address runs on that silo, and asks nobody else.</remarks>
[Reentrant, GrainType(ExpiryRulesAttribute.GrainTypeName), ExpiryRules]
internal sealed class StatesGrain(IClusterMembershipService membership) : Grain, IStatesGrain
{
    private SiloStateCalls? Calls => ServiceProvider.GetService<SiloStateCalls>();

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

    public Task<((byte[] RowKey, string Place)[] States, string? Next)?> Find(
        string service, string stateClass, IndexQuery query, CancellationToken cancellationToken) =>
        AskAsync<((byte[], string)[], string?)?>(
            async calls => await calls.FindAsync(service, stateClass, query, cancellationToken) is { } page
                ? (Array.ConvertAll(page.States, state => (state.State, state.Place)), page.Next)
                : null,
            other => other.Find(service, stateClass, query, cancellationToken));

    public Task<StatePage<byte[]>?> FindStep(
        string service, string stateClass, IndexQuery query, CancellationToken cancellationToken) => AskAsync(
        calls => calls.FindAsync(service, stateClass, query, cancellationToken),
        other => other.FindStep(service, stateClass, query, cancellationToken));

    private async Task<T?> AskAsync<T>(Func<SiloStateCalls, Task<T?>> here, Func<IStatesGrain, Task<T?>> elsewhere)
    {
        // The client has the call's one span, so the reads here must not add theirs.
        Activity? caller = Activity.Current;
        Activity.Current = null;
        // The work leaves the grain's one thread free for other clients.
        if (Calls is { } calls && await ProviderRuntime.System.Start(() => here(calls)) is { } own) return own;
        Activity.Current = caller;
        if (this.GetPrimaryKeyString().Contains('@')) return default;
        foreach (ClusterMember silo in membership.CurrentSnapshot.Members.Values)
        {
            if (silo.Status != SiloStatus.Active) continue;
            RequestContext.Set(IPlacementDirector.PlacementHintKey, silo.SiloAddress);
            if (await elsewhere(GrainFactory.GetGrain<IStatesGrain>(silo.SiloAddress.ToParsableString())) is { } found)
                return found;
        }
        return default;
    }
}
