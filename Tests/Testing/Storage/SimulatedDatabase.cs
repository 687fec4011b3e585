using Orleans.Raft.Core;
using Orleans.Raft.Storage;
using Orleans.Raft.Storage.PostgreSql;

namespace Orleans.Raft.Testing;

/// <summary>The kinds of requests to a slot's database.</summary>
public enum DatabaseQuestion
{
    Open,
    DeleteUnrecorded,
    Flush,
    Confirm,
    WriteChunk,
    ReadChunk,
    DeleteSnapshot,
}

/// <summary>The moment at which a request fails.</summary>
public enum FailureMoment
{
    /// <summary>The request fails without taking effect.</summary>
    BeforeIt,

    /// <summary>The request took effect, but its answer is lost.</summary>
    AfterIt,
}

/// <summary>
/// An in-memory database that holds one node's storage (a slot). It outlives the processes that use it, and several may
/// be connected at once. A request may take effect after its sender has died. Unless a latency is set, every request is
/// answered immediately.
/// </summary>
/// <param name="seed">Decides the store's id, how long answers take, and which requests fail.</param>
/// <param name="time">Needed for latency.</param>
/// <param name="scheduler">The scheduler that the database runs on; null to use the caller's.</param>
internal sealed class SimulatedDatabase(int seed = 0, VirtualTime? time = null, TaskScheduler? scheduler = null)
    : ISimulatedMedium
{
    private readonly Lock _lock = new();
    private readonly Random _random = new(seed);
    private readonly List<(DatabaseQuestion Question, FailureMoment Moment, DatabaseFailure Failure)> _failures = [];
    private readonly SimulatedTables _tables = new();
    private readonly SimulatedConnections _connections = new();
    private TaskCompletionSource? _hang;
    private TimeSpan _least;
    private TimeSpan _most;

    public StoreId StoreId => new(new Guid(seed + 1, _connections.Life, 0, new byte[8]));

    public string Description { get; init; } = "simulated database";

    /// <summary>
    /// Whether the database is unreachable: new requests have no effect, and pending ones get no answer.
    /// </summary>
    public bool IsDown { get; set; }

    /// <summary>How many bytes of snapshots there is room for; null for no limit.</summary>
    public long? FreeBytes { get; set; }

    /// <summary>How many requests in a thousand lose their connection, before or after they take effect.</summary>
    public int BrokenPerMille { get; set; }

    /// <summary>How many flushes were applied.</summary>
    public long Flushes { get; private set; }

    /// <summary>How many requests of each kind arrived.</summary>
    public Dictionary<DatabaseQuestion, int> Asked { get; } = [];

    /// <summary>How many requests failed by an injected fault.</summary>
    public long Broken { get; private set; }

    /// <summary>How many flushes were repeats of one that was already applied.</summary>
    public long Repeated { get; private set; }

    /// <summary>How many snapshots have chunks here.</summary>
    public int Snapshots
    {
        get
        {
            lock (_lock) return _tables.Chunks.Keys.DistinctBy(key => (key.Incarnation, key.Snapshot)).Count();
        }
    }

    /// <inheritdoc/>
    /// <remarks>Only writes of snapshots can run out of room.</remarks>
    public long WritesWithoutRoom { get; private set; }

    long ISimulatedMedium.FailedOperations => Broken;

    public int Entries
    {
        get
        {
            lock (_lock) return _tables.Entries.Count;
        }
    }

    /// <summary>A connection for one opening of the slot.</summary>
    public ISlotDatabase Connect() => new SimulatedSlotDatabase(this, _connections.Open());

    /// <summary>Cuts all existing connections until <see cref="MendConnections"/>. New connections work.</summary>
    public void CutConnections()
    {
        lock (_lock) _connections.CutAll();
    }

    public void MendConnections()
    {
        lock (_lock) _connections.Mend();
    }

    async Task<INodeStorage> ISimulatedMedium.OpenAsync(StorageContext context) => await DatabaseStorage.OpenAsync(
        Connect(), new DatabaseStorageOptions
        {
            Scheduler = context.Scheduler,
            Time = context.Time,
            SnapshotChunkBytes = 4 << 10,
            MaxFlushBytes = 64 << 10,
            Logger = context.Logger,
            Faults = context.Faults,
        });

    /// <summary>
    /// Does nothing: a database loses no acknowledged write, and requests in flight may still take effect.
    /// </summary>
    void ISimulatedMedium.Crash(CrashLoss loss)
    {
    }

    void ISimulatedMedium.SlowDown(VirtualTime time, TimeSpan least, TimeSpan most) => SlowDown(least, most);

    /// <summary>Replaces the slot with an empty one, and cuts all existing connections.</summary>
    public void Wipe()
    {
        lock (_lock)
        {
            _connections.BeginNewLife();
            _tables.Clear();
            FreeBytes = null;
        }
        ForgetFailures();
        LoseHungFlushes();
    }

    /// <summary>Ends all injected failures: the database is up, and no connection breaks.</summary>
    public void ForgetFailures()
    {
        lock (_lock) _failures.Clear();
        (IsDown, BrokenPerMille) = (false, 0);
        MendConnections();
    }

    public string? RotDurable(Random random)
    {
        lock (_lock)
        {
            if (_tables.Entries.Count == 0) return null;
            (GroupId group, LogIndex index) = _tables.Entries.Keys.ElementAt(random.Next(_tables.Entries.Count));
            EntryRow row = _tables.Entries[(group, index)];
            // A leader's no-op has no payload to damage.
            if (row.Entry.Payload.IsEmpty) return null;
            RotEntry(group, index.Value);
            // A late flush of the dead process could cut the log, and the damage with it. This fences it.
            _tables.Incarnation++;
            return $"{group} {row.Entry.Id}";
        }
    }

    public bool Holds(GroupId group, ReplicaId replica, EntryId entry)
    {
        lock (_lock)
        {
            if (!_tables.Replicas.TryGetValue(group, out ReplicaRow? row) || row.Replica != replica) return false;
            return row.Snapshot?.File.Last.Index >= entry.Index
                || (_tables.Entries.TryGetValue((group, entry.Index), out EntryRow found)
                    && found.Entry.Term == entry.Term);
        }
    }

    /// <summary>Sets the range of latencies. Half of a latency passes before the request takes effect.</summary>
    public void SlowDown(TimeSpan least, TimeSpan most) => (_least, _most) = (least, most);

    /// <summary>Makes the next request of a kind fail at the given moment.</summary>
    public void FailNext(DatabaseQuestion question, FailureMoment moment,
        DatabaseFailure failure = DatabaseFailure.Unavailable)
    {
        lock (_lock) _failures.Add((question, moment, failure));
    }

    /// <summary>Flushes take no effect and are not answered until released.</summary>
    public void HangFlushes()
    {
        lock (_lock) _hang ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    public void ReleaseFlushes()
    {
        TaskCompletionSource? hang;
        lock (_lock)
        {
            hang = _hang;
            _hang = null;
        }
        hang?.SetResult();
    }

    /// <summary>
    /// Lets new flushes through while the hung ones keep hanging. Returns an action that releases those.
    /// </summary>
    public Action LetHungFlushesBeLate()
    {
        lock (_lock)
        {
            TaskCompletionSource? hang = _hang;
            _hang = null;
            return () => hang?.TrySetResult();
        }
    }

    /// <summary>Drops the hung flushes.</summary>
    public void LoseHungFlushes()
    {
        TaskCompletionSource? hang;
        lock (_lock)
        {
            hang = _hang;
            _hang = null;
        }
        hang?.SetException(Failed(DatabaseFailure.Unavailable));
    }

    /// <summary>Flips a bit of an entry's payload.</summary>
    public void RotEntry(GroupId group, ulong index)
    {
        lock (_lock)
        {
            EntryRow row = _tables.Entries[(group, new LogIndex(index))];
            _tables.Entries[(group, new LogIndex(index))] =
                row with { Entry = row.Entry with { Payload = Rotten(row.Entry.Payload) } };
        }
    }

    public void LoseEntry(GroupId group, ulong index)
    {
        lock (_lock) _tables.Entries.Remove((group, new LogIndex(index)));
    }

    public void ChangeReplica(GroupId group, Func<ReplicaRow, ReplicaRow?> change)
    {
        lock (_lock)
        {
            if (change(_tables.Replicas[group]) is { } changed) _tables.Replicas[group] = changed;
            else _tables.Replicas.Remove(group);
        }
    }

    public void RotFormation()
    {
        lock (_lock) _tables.Formation = _tables.Formation! with { Data = Rotten(_tables.Formation!.Data) };
    }

    /// <summary>Flips a bit in the last chunk of the newest snapshot, or drops that chunk.</summary>
    public void RotSnapshot(bool drop)
    {
        lock (_lock)
        {
            (ulong, int, int) last = _tables.Chunks.Keys.Last();
            if (drop) _tables.Chunks.Remove(last);
            else _tables.Chunks[last] = _tables.Chunks[last] with { Data = Rotten(_tables.Chunks[last].Data) };
        }
    }

    /// <summary>Answers a request after its latency. The caller may be gone by then.</summary>
    private async Task<T> AnswerAsync<T>((short Life, long Number) connection, DatabaseQuestion question, Func<T> apply)
    {
        (TimeSpan there, TimeSpan back, FailureMoment? breaks, DatabaseFailure failure, Task hang) = Receive(question);
        if (there > TimeSpan.Zero) await time!.AfterAsync(there);
        await hang;
        if (!IsReached(connection)) throw Failed(DatabaseFailure.Unavailable);
        if (breaks == FailureMoment.BeforeIt) throw Failed(failure);
        T answer;
        lock (_lock) answer = apply();
        if (back > TimeSpan.Zero) await time!.AfterAsync(back);
        if (!IsReached(connection)) throw Failed(DatabaseFailure.Unavailable);
        if (breaks == FailureMoment.AfterIt) throw Failed(failure);
        return answer;
    }

    private bool IsReached((short Life, long Number) connection)
    {
        lock (_lock) return !IsDown && _connections.Works(connection);
    }

    /// <param name="connection">
    /// The database's wipe count when the connection was made, and the connection's number.
    /// </param>
    internal Task<T> StartAsync<T>((short Life, long Number) connection, DatabaseQuestion question, Func<T> apply) =>
        scheduler is null
            ? AnswerAsync(connection, question, apply)
            : StartedWork.On(scheduler, () => AnswerAsync(connection, question, apply));

    internal SlotContent Open()
    {
        _tables.Incarnation++;
        return new SlotContent(StoreId, _tables.Incarnation, _tables.LastFlush, _tables.Formation,
            [.. _tables.Replicas.Values], [.. _tables.Entries.Values],
            _tables.Chunks.Values.GroupBy(chunk => chunk.Snapshot).ToDictionary(
                chunks => chunks.Key, chunks => ((long)chunks.Count(), chunks.Sum(chunk => (long)chunk.Data.Length))));
    }

    internal bool DeleteUnrecorded(ulong incarnation)
    {
        if (incarnation != _tables.Incarnation) return false;
        HashSet<SnapshotKey> recorded =
            [.. _tables.Replicas.Values.Select(row => row.Snapshot?.Key).OfType<SnapshotKey>()];
        foreach ((ulong, int, int) key in _tables.Chunks.Where(pair => pair.Key.Incarnation < incarnation
            && !recorded.Contains(pair.Value.Snapshot)).Select(pair => pair.Key).ToArray()) _tables.Chunks.Remove(key);
        return true;
    }

    internal bool Flush(SlotFlush flush)
    {
        Confirm(flush.Incarnation);
        if (flush.Number == _tables.LastFlush)
        {
            Repeated++;
            return true;
        }
        Invariant.Require(flush.Number == _tables.LastFlush + 1,
            $"flush {flush.Number} came after {_tables.LastFlush}");
        _tables.LastFlush = flush.Number;
        Flushes++;
        foreach (DeletedEntries range in flush.Deleted)
        {
            for (LogIndex index = range.First; index <= range.Last; index = index.Next())
            {
                Invariant.Require(_tables.Entries.Remove((range.Group, index)),
                    $"{range.Group} has no {index} to delete");
            }
        }
        foreach (ReplicaRow row in flush.Replicas) _tables.Replicas[row.Group] = row;
        foreach (EntryRow row in flush.Entries)
        {
            LogEntry copy = row.Entry with { Payload = row.Entry.Payload.ToArray() };
            _tables.Entries.Add((row.Group, row.Entry.Index), row with { Entry = copy });
        }
        if (flush.Formation is { } formation) _tables.Formation = formation with { Data = formation.Data.ToArray() };
        return true;
    }

    internal bool Confirm(ulong incarnation) => incarnation == _tables.Incarnation
        ? true
        : throw new FencedException($"{Description} was opened again: incarnation {_tables.Incarnation} took it from "
            + $"{incarnation}.");

    internal bool WriteChunk(ulong incarnation, SnapshotChunkRow chunk)
    {
        Confirm(incarnation);
        FreeBytes -= chunk.Data.Length;
        if (FreeBytes < 0)
        {
            FreeBytes += chunk.Data.Length;
            WritesWithoutRoom++;
            throw Failed(DatabaseFailure.Full);
        }
        _tables.Chunks[(chunk.Snapshot.Incarnation, chunk.Snapshot.Number, chunk.Number)] =
            chunk with { Data = chunk.Data.ToArray() };
        return true;
    }

    internal SnapshotChunkRow? ReadChunk(SnapshotKey snapshot, int number) =>
        _tables.Chunks.GetValueOrDefault((snapshot.Incarnation, snapshot.Number, number));

    internal bool DeleteSnapshot(ulong incarnation, SnapshotKey snapshot)
    {
        Confirm(incarnation);
        foreach ((ulong, int, int) key in _tables.Chunks.Where(pair => pair.Value.Snapshot == snapshot)
            .Select(pair => pair.Key).ToArray()) _tables.Chunks.Remove(key);
        return true;
    }

    private static byte[] Rotten(ReadOnlyMemory<byte> bytes)
    {
        byte[] rotten = bytes.ToArray();
        rotten[^1] ^= 1;
        return rotten;
    }

    private DatabaseException Failed(DatabaseFailure failure) =>
        new(failure, $"{Description}: {failure} (injected by the test).");

    private (TimeSpan There, TimeSpan Back, FailureMoment? Breaks, DatabaseFailure Failure, Task Hang) Receive(
        DatabaseQuestion question)
    {
        lock (_lock)
        {
            Asked[question] = Asked.GetValueOrDefault(question) + 1;
            FailureMoment? breaks = null;
            DatabaseFailure failure = DatabaseFailure.Unavailable;
            if (BrokenPerMille > 0 && _random.Next(1000) < BrokenPerMille)
                breaks = _random.Next(2) == 0 ? FailureMoment.BeforeIt : FailureMoment.AfterIt;
            int planned = _failures.FindIndex(plan => plan.Question == question);
            if (planned >= 0)
            {
                (_, breaks, failure) = _failures[planned];
                _failures.RemoveAt(planned);
            }
            if (breaks is not null) Broken++;
            TimeSpan latency = _most > TimeSpan.Zero ? _least + ((_most - _least) * _random.NextDouble()) : default;
            TimeSpan there = latency / 2;
            Task hang = question == DatabaseQuestion.Flush && _hang is not null ? _hang.Task : Task.CompletedTask;
            return (there, latency - there, breaks, failure, hang);
        }
    }
}

/// <summary>
/// One user's connection. When it is disposed, pending requests are no longer answered, but may yet take effect.
/// </summary>
internal sealed class SimulatedSlotDatabase(SimulatedDatabase database, (short Life, long Number) connection)
    : ISlotDatabase
{
    private readonly Lock _lock = new();
    private readonly List<Action> _abandon = [];
    private bool _disposed;

    public string Description => database.Description;

    public async ValueTask<SlotContent> OpenAsync() => await AskAsync(DatabaseQuestion.Open, database.Open);

    public async ValueTask DeleteUnrecordedAsync(ulong incarnation) =>
        await AskAsync(DatabaseQuestion.DeleteUnrecorded, () => database.DeleteUnrecorded(incarnation));

    public async ValueTask FlushAsync(SlotFlush flush) =>
        await AskAsync(DatabaseQuestion.Flush, () => database.Flush(flush));

    public async ValueTask ConfirmAsync(ulong incarnation) =>
        await AskAsync(DatabaseQuestion.Confirm, () => database.Confirm(incarnation));

    public async ValueTask WriteChunkAsync(ulong incarnation, SnapshotChunkRow chunk) =>
        await AskAsync(DatabaseQuestion.WriteChunk, () => database.WriteChunk(incarnation, chunk));

    public async ValueTask<SnapshotChunkRow?> ReadChunkAsync(SnapshotKey snapshot, int number) =>
        await AskAsync(DatabaseQuestion.ReadChunk, () => database.ReadChunk(snapshot, number));

    public async ValueTask DeleteSnapshotAsync(ulong incarnation, SnapshotKey snapshot) =>
        await AskAsync(DatabaseQuestion.DeleteSnapshot, () => database.DeleteSnapshot(incarnation, snapshot));

    public ValueTask DisposeAsync()
    {
        Action[] abandoned;
        lock (_lock)
        {
            _disposed = true;
            abandoned = [.. _abandon];
            _abandon.Clear();
        }
        foreach (Action abandon in abandoned) abandon();
        return ValueTask.CompletedTask;
    }

    private Task<T> AskAsync<T>(DatabaseQuestion question, Func<T> apply)
    {
        var answered = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        void Abandon() => answered.TrySetException(
            new DatabaseException(DatabaseFailure.Unavailable, $"The connection to {Description} was closed."));
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            _abandon.Add(Abandon);
        }
        _ = ForwardAsync(database.StartAsync(connection, question, apply), answered, Abandon);
        return answered.Task;
    }

    private async Task ForwardAsync<T>(Task<T> answer, TaskCompletionSource<T> answered, Action abandon)
    {
        try
        {
            answered.TrySetResult(await answer);
        }
#pragma warning disable CA1031 // The exception is passed to the caller.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            answered.TrySetException(failure);
        }
        lock (_lock) _abandon.Remove(abandon);
    }
}
