using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// Serves clients on their gateway's silo. An application's call is checked by <see cref="KvCalls"/>, and joins a batch
/// of the silo's client. The client library sends whole batches, to <see cref="Execute"/>. The <see cref="Router"/>
/// takes each batch to its group's leader.
/// </summary>
[StoreGrain("kv")]
[StatelessWorker, Reentrant, GrainDirectory(NoDirectory.Name), KnowsVersions]
internal sealed partial class KvGrain(SiloNodes nodes, NodePlaces places, SiloAddresses silos, SiloStore store,
    GatewayIsolation isolation, AdministrationAudit audit) : Grain, IKvGrain, IIncomingGrainCallFilter
{
    private readonly KvCalls _calls = store.Calls;

    public Task Put(byte[] key, byte[] value, KvFamily family) => _calls.Put(key, value, family);

    public Task<byte[]?> Get(byte[] key, KvFamily family, KvConsistency consistency) =>
        OutsideTurns(() => _calls.Get(key, family, consistency));

    public Task Delete(byte[] key, KvFamily family) => _calls.Delete(key, family);

    public Task Append(byte[] key, byte[] suffix, KvFamily family) => _calls.Append(key, suffix, family);

    public Task<KvCompareAndSetResult> CompareAndSet(byte[] key, byte[]? expected, byte[]? replacement, KvFamily family) =>
        OutsideTurns(() => _calls.CompareAndSet(key, expected, replacement, family));

    public Task Batch(KvWrite[] writes) => _calls.Batch(writes);

    public Task<KvPage> Scan(KvScan scan) => OutsideTurns(() => _calls.Scan(scan));

    public Task<long> DeleteRange(KvRange range, KvFamily family) => _calls.DeleteRange(range, family);

    public Task<long> Count(KvRange range, KvFamily family, KvConsistency consistency) =>
        _calls.Count(range, family, consistency);

    public Task<KvVersionedValue?> Read(byte[] key, KvFamily family, KvConsistency consistency) =>
        OutsideTurns(() => _calls.Read(key, family, consistency));

    public Task<KvVersionedValue?[]> ReadMany(byte[][] keys, KvFamily family, KvConsistency consistency) =>
        OutsideTurns(() => _calls.ReadMany(keys, family, consistency));

    public Task<KvTransactionResult> Commit(KvTransaction transaction) => _calls.Commit(transaction);

    public async Task<KvChangePage> GetChanges(KvWatch watch)
    {
        string silo = watch?.Silo is { } keeper && silos.Find(keeper) is not null && !isolation.IsUnheard(keeper)
            ? keeper
            : nodes.SiloName;
        KvChangePage page = await GrainFactory.GetGrain<IWatchGrain>(silo).GetChanges(watch!);
        return page with { Next = page.Next with { Silo = silo } };
    }

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context)
    {
        if (context.SourceId is not { } caller || !caller.IsClient() || SiloVersions.IsSilo(caller)) return context.Invoke();
        if (AdministrationAudit.Covers(context)) return audit.InvokeAsync(context);
        isolation.NoteCall(context, caller);
        return store.Gateway?.CountReplyAsync(context) ?? context.Invoke();
    }

    /// <summary>
    /// Runs a call that can have a large result. It resumes outside the grain's turns, because results that waited for a
    /// turn would not be counted yet, and could fill the heap.
    /// </summary>
    private static Task<T> OutsideTurns<T>(Func<Task<T>> call) => CallerContext.Leave(call, static call => call());
}
