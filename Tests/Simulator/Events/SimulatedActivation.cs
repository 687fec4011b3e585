using Orleans.Raft.EventSourcing;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>One activation of an event-sourced grain, on the real <see cref="EventLog"/>.</summary>
internal sealed class SimulatedActivation(EventWorld world, LogModel model, IEventSilo silo, Random random)
{
    private const int KeptEvents = 2;

    private readonly IKeyValueStore _store = silo.Store;
    private readonly EventLog _log = new(new LossyStore(silo.Store, random), model.Prefix, silo.Runtime);
    private (int Generation, int Count) _at = (-1, 0);
    private long _state;

    // The append that has got no answer yet, and its rows.
    private (Append Append, byte[][] Rows)? _open;

    public bool HasDied => _store != silo.Store;

    /// <summary>Whether the state is that of the end which this activation has last seen.</summary>
    public bool IsCaughtUp => _at == Head;

    private (int Generation, int Count) Head => (_log.Head.Generation, _log.Head.Count);

    public Task CallAsync() => silo.TryAsync(() => _open is not null ? AppendAsync(isRepeat: true)
        : !IsCaughtUp ? CatchUpAsync()
        : random.Next(30) switch
        {
            0 => ClearAsync(),
            < 5 => SnapshotAsync(),
            < 12 => CatchUpAsync(),
            _ => AppendAsync(isRepeat: false),
        });

    /// <summary>Gives up the append that has got no answer. It may still be stored.</summary>
    public void End()
    {
        if (_open is not null) model.OpenAppends--;
    }

    private async Task AppendAsync(bool isRepeat)
    {
        if (!isRepeat)
        {
            // Large events take a transaction each.
            int bytes = random.Next(6) == 0 ? (world.MaxValueBytes / 2) + 1 : sizeof(int);
            Append begun = model.Begin(_at.Generation, _at.Count, random.Next(1, 4));
            _open = (begun, [.. begun.Events.Select(byte[] (number) =>
                [.. BitConverter.GetBytes(number), .. new byte[bytes - sizeof(int)]])]);
            model.OpenAppends++;
            _log.BeginWrite();
        }
        ((Append append, byte[][] rows), (int, int) least) = (_open!.Value, model.End);
        bool isStored = await _log.AppendAsync(rows);
        (_open, model.OpenAppends) = (null, model.OpenAppends - 1);
        model.NoteOutcome(append, isStored);
        model.NoteEnd(Head, least);
        world.Count(!isStored ? "refused appends" : isRepeat ? "repeated appends" : "appends");
        if (!isStored) return;
        (_state, _at.Count) = (append.Events.Aggregate(_state, LogModel.Apply), _at.Count + rows.Length);
    }

    private async Task CatchUpAsync()
    {
        await RefreshAsync();
        if (_at.Generation != Head.Generation) (_at, _state) = ((Head.Generation, 0), 0);
        await foreach (ReadOnlyMemory<byte> row in _log.ReadKeptAsync(_at.Generation, _at.Count, Head.Count))
        {
            int number = BitConverter.ToInt32(row.Span);
            model.NoteRead(_at.Generation, _at.Count++, number);
            _state = LogModel.Apply(_state, number);
        }
        if (IsCaughtUp) model.NoteState(_at.Generation, _at.Count, _state);
        else await LoadSnapshotAsync();
    }

    /// <summary>Only a clear, or a snapshot that is stored, may have removed the next event.</summary>
    private async Task LoadSnapshotAsync()
    {
        Snapshot? snapshot = await _log.ReadSnapshotAsync();
        await RefreshAsync();
        if (_at.Generation != Head.Generation) return;
        if (snapshot is null || snapshot.Count - KeptEvents <= _at.Count)
        {
            model.Violation($"the event {_at} is gone, and the snapshot is at {snapshot?.Count}");
            return;
        }
        (_state, _at.Count) = (BitConverter.ToInt64(snapshot.State.Span), snapshot.Count);
        model.NoteState(_at.Generation, _at.Count, _state);
        if (!snapshot.Shape.SequenceEqual([$"{_state}"])) model.Violation($"the snapshot at {_at} lacks its own shape");
        world.Count("loaded snapshots");
    }

    private Task SnapshotAsync() =>
        _log.WriteSnapshotAsync(BitConverter.GetBytes(_state), [$"{_state}"], random.Next(4) == 0 ? null : KeptEvents);

    private async Task ClearAsync()
    {
        int generation = model.End.Generation;
        await _log.ClearAsync(default);
        model.NoteEnd(Head, (generation + 1, 0));
        world.Count("cleared logs");
    }

    private async Task RefreshAsync()
    {
        (int, int) least = model.End;
        await _log.RefreshAsync();
        model.NoteEnd(Head, least);
    }
}
