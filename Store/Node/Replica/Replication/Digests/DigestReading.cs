namespace Orleans.Raft.Node;

/// <summary>
/// Computes the digest of a replica's present state, a slice at a time, so that the replica serves requests in between.
/// Rows on disk are read by a worker, at a bounded rate. Used only within the replica's turn.
/// </summary>
internal sealed class DigestReading : IDisposable
{
    private const int SliceBytes = 128 << 10;
    private const int WorkerSliceBytes = 1 << 20;

    private readonly Replica _replica;
    private readonly Action<uint> _done;
    private readonly IRowsOnDisk? _disk;
    private readonly GroupStateSnapshot _loan;
    private readonly GroupStateEncoder _content;
    private readonly TurnTimer _pause;
    private uint _digest;

    // Invariant: while true, only the worker uses the content and the digest.
    private bool _isWorking;
    private bool _isEnded;

    /// <param name="done">Gets the digest in a later turn, unless the reading is disposed before.</param>
    /// <param name="delay">How long to wait before rows on disk are read.</param>
    public DigestReading(Replica replica, TimeSpan delay, Action<uint> done)
    {
        (_replica, _done, _disk) = (replica, done, replica.State.Rows.OnDisk);
        _pause = new TurnTimer(replica);
        _loan = replica.State.Lend();
        // Use the merge encoding, because it holds only the data, without members and log position.
        _content = new GroupStateEncoder(_loan.ForMerge());
        if (_disk is not null && delay > TimeSpan.Zero) _pause.Set(delay, ReadLater);
        else ReadLater();
    }

    public void Dispose()
    {
        _isEnded = true;
        _pause.Cancel();
        if (_isWorking) return;
        _content.Dispose();
        _loan.Dispose();
    }

    private void ReadLater() => _replica.Post(new ContinuationInput(_ => ReadSlice()));

    private void ReadSlice()
    {
        if (_isEnded) return;
        if (_disk is not null) _ = ReadOnWorkerAsync(_disk);
        else if (_content.AddToChecksum(ref _digest, SliceBytes) == SliceBytes) ReadLater();
        else Finish();
    }

    private async Task ReadOnWorkerAsync(IRowsOnDisk disk)
    {
        _isWorking = true;
        int read = await _replica.TryReadAsync(disk, () => _content.AddToChecksum(ref _digest, WorkerSliceBytes));
        _replica.Post(new ContinuationInput(replica =>
        {
            _isWorking = false;
            // A failed read has stopped the replica by now.
            if (_isEnded || replica.StopReason is not null)
            {
                Dispose();
                return;
            }
            TimeSpan pause = disk.PauseAfterCheck(read, replica.Now);
            if (read == WorkerSliceBytes) _pause.Set(pause, ReadLater);
            else Finish();
        }, evenIfStopped: true));
    }

    private void Finish()
    {
        Dispose();
        _done(_digest);
    }
}
