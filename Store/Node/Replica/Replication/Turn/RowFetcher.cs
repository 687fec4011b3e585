using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Holds entries and reads back while their rows are read from the disk, so that the turn goes on with heartbeats and
/// messages meanwhile. Used only within the replica's turn.
/// </summary>
internal sealed class RowFetcher(Replica replica)
{
    /// <summary>A replica that keeps up has far fewer entries under way.</summary>
    private const ulong MostUsualEntries = 32;

    // The last entry whose rows were asked for.
    private LogIndex _asked;
    private bool _isFetching;
    private int _requests;
    private volatile bool _isFarBehind;

    public bool IsIdle => !_isFetching && _requests == 0;

    /// <summary>Whether committed entries may have been waiting for their rows since an earlier turn.</summary>
    public bool HoldsEntries => replica.Core.LastApplied < replica.Core.CommitIndex
        && (replica.State.Rows.OnDisk is not null || replica.Maintenance.Fills.Applier.HasHeldEntries);

    /// <summary>Whether many entries of the log were not applied after the last turn. Any thread may read this.
    /// </summary>
    /// <remarks>Entries that seem uncommitted count too, because a restarted replica learns the commit index late.
    /// </remarks>
    public bool IsFarBehind => _isFarBehind;

    /// <param name="isPaced">Whether entries wait for another reason, which also holds for rows in memory.</param>
    public void EndTurn(bool isPaced) => _isFarBehind = (isPaced || replica.State.Rows.OnDisk is not null)
        && replica.Core.LastEntry.Index.Value > replica.Core.LastApplied.Value + MostUsualEntries;

    /// <summary>Returns the first of the next committed entries that can be applied now.</summary>
    public ReadOnlyMemory<LogEntry> TakeReady(ReadOnlyMemory<LogEntry> entries)
    {
        if (entries.IsEmpty || replica.State.Rows.OnDisk is null) return entries;
        if (_isFetching) return default;
        LogIndex first = entries.Span[0].Index;
        // A row that has left the cache again is read when it is used, so an entry waits at most once.
        if (first <= _asked) return entries[..(int)Math.Min((ulong)entries.Length, _asked.Value - first.Value + 1)];

        Task? fetch = replica.State.FetchFor(entries.Span, out int count);
        if (count > 0) _asked = entries.Span[count - 1].Index;
        if (fetch is null) return entries[..count];
        _isFetching = true;
        _ = PostAfterAsync(fetch, new ContinuationInput(_ =>
        {
            _isFetching = false;
            fetch.GetAwaiter().GetResult();
        }));
        return default;
    }

    /// <summary>Returns true if a read must wait for its rows. It is then served again later.</summary>
    public bool TryHold(RequestInput read) =>
        !read.IsFetched && TryHold(read, replica.State.FetchFor(read.Request.Batch.Span), isWrite: false);

    /// <summary>The same for a write, which waits for the bases of its patches.</summary>
    public bool TryHoldWrite(RequestInput write) =>
        !write.IsFetched && TryHold(write, replica.State.FetchBases(write.Request.Batch.Span), isWrite: true);

    private bool TryHold(RequestInput request, Task? fetch, bool isWrite)
    {
        if (fetch is null) return false;
        request.IsFetched = true;
        _requests++;
        _ = PostAfterAsync(fetch, new FetchedRequest(this, request, fetch, isWrite));
        return true;
    }

    private async Task PostAfterAsync(Task fetch, ReplicaInput input)
    {
        // A failure is not thrown here. The posted input throws it, in the replica's turn.
        await fetch.ConfigureAwait(
            ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        replica.Post(input);
    }

    /// <summary>A read stays valid while it waits, because a later state holds all that an earlier one did.</summary>
    private sealed class FetchedRequest(RowFetcher fetcher, RequestInput request, Task fetch, bool isWrite) : ReplicaInput
    {
        public override void Apply(Replica replica)
        {
            fetcher._requests--;
            fetch.GetAwaiter().GetResult();
            if (isWrite) replica.OnRequest(request);
            else replica.ServeRead(request);
        }

        public override void Abandon(Replica replica) => request.Abandon(replica);
    }
}
