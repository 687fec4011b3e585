using System.Runtime.InteropServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Simulator;

/// <summary>
/// A grain that stages an event for each change, in the real <see cref="Outbox"/>. Its state lists its changes. After a
/// failed write it repeats the write, keeps its events, or undoes its changes with or without saying so. Some
/// grains stage their events with a second state, which shows nothing of their changes.
/// </summary>
internal sealed class StagingGrain
{
    private readonly StreamWorld _world;
    private readonly StateAddress[] _states;
    private readonly Random _random;
    private readonly Outbox _outbox;
    private readonly List<SimulatedEvent> _unsaved = [];
    private StreamSilo _silo;
    private int[] _stored = [];
    private RecordVersion[] _versions = [];
    private bool _mustRead = true;

    public StagingGrain(StreamWorld world, StateAddress address, Random random)
    {
        (_world, _random, _silo) = (world, random, world.AnySilo());
        StateAddress audit = address with { Kind = address.Kind with { Name = "audit" } };
        _states = random.Next(2) == 0 ? [address] : [address, audit];
        _outbox = new Outbox(_ => _silo.Publisher);
    }

    private HeldState Held => new("s", this, Value: null);

    public async Task CallAsync()
    {
        // A migration takes the changes and the events along, and a crash loses both.
        _mustRead |= _silo.HasDied;
        if (_silo.HasDied || _random.Next(10) == 0) _silo = _world.AnySilo();
        await _silo.TryAsync(_mustRead ? ReadAsync : ChangeAsync);
    }

    public async Task ReadAsync()
    {
        if (_silo.HasDied) _silo = _world.AnySilo();
        StoredRecord?[] read = await Together.AllAsync(_states.Select(state => _silo.Rows.ReadAsync(state, default)));
        _outbox.Discard(Held);
        NoteStored(read[0]?.Value is { } bytes ? [.. MemoryMarshal.Cast<byte, int>(bytes.Span)] : [],
            Array.ConvertAll(read, record => record?.Version ?? default));
    }

    private void NoteStored(int[] changes, RecordVersion[] versions)
    {
        foreach (int change in changes) _world.Ledger.Events[change].MustArrive = true;
        (_stored, _versions, _mustRead) = (changes, versions, false);
        _unsaved.Clear();
    }

    private async Task ChangeAsync()
    {
        if (_unsaved.Count == 0 && _random.Next(12) == 0)
        {
            await WriteAsync(changes: null);
            return;
        }
        if (_unsaved.Count == 0 || !Recover())
            for (int left = _random.Next(3) == 0 ? _random.Next(4) : 1; left > 0; left--) Stage();
        await WriteAsync([.. _stored.TakeLast(4), .. _unsaved.Select(change => change.Number)]);
    }

    /// <summary>Acts on a failed write; true if the grain just repeats it.</summary>
    private bool Recover()
    {
        int way = _random.Next(5);
        if (way == 0) _outbox.KeepAll();
        if (way == 1) _unsaved.ForEach(change => _outbox.Remove(StreamWorld.Provider, RowOf(change)));
        if (way is 1 or 2) _unsaved.Clear();
        _world.Count("failed writes with events");
        return way == 3;
    }

    private void Stage()
    {
        _unsaved.Add(_world.Ledger.Add(_world.AnyStream(), this));
        _outbox.Add(StreamWorld.Provider, RowOf(_unsaved[^1]));
    }

    private EventRow RowOf(SimulatedEvent change) => _silo.Publisher.Serialize(change.Stream.ToId(), [change.Number], null);

    /// <summary>Does what the grain storage does.</summary>
    /// <param name="changes">Null deletes the state.</param>
    private async Task WriteAsync(int[]? changes)
    {
        ReadOnlyMemory<byte>? value =
            changes is null ? default(ReadOnlyMemory<byte>?) : MemoryMarshal.AsBytes<int>(changes).ToArray();
        IStagedEvents? events = _outbox.Take(Held);
        StateFacts facts = new(new Dictionary<IndexShape, byte[][]> { [Person.ByEmail] = [value?.ToArray() ?? []] });
        StateWrite[] writes = [.. _states.Select((state, i) =>
            new StateWrite(state, _versions[i], i == 0 ? new(value, facts) : new(value?[..0], StateFacts.None)))];
        writes[^1] = writes[^1] with { Change = writes[^1].Change with { Events = events } };
        try
        {
            _mustRead = events?.Accept(StateWrite.ContentOf(writes)) == false;
            if (_mustRead || IsRefused(events)) return;
            RecordWrite[] results = await _silo.Rows.ChangeAllAsync(writes, default);
            if (_mustRead = !results[0].Applied) return;
            events?.NoteCommitted(results[^1].Version.Number);
            _world.Count("staged events", _unsaved.Count);
            NoteStored(changes ?? [], Array.ConvertAll(results, result => result.Version));
        }
        catch (Exception failure) when (_silo.Explains(failure))
        {
            events?.NoteFailed(mustBeUndone: false);
            // A write that expects no state can still be applied after the state was written and deleted.
            if (_versions[0].Number == 0) _unsaved.ForEach(change => change.MayBeLate = true);
        }
    }

    /// <summary>Fails some writes as a unique index does. The grain then undoes its changes, and says nothing.</summary>
    private bool IsRefused(IStagedEvents? events)
    {
        if (_random.Next(8) > 0) return false;
        bool undoes = _random.Next(2) == 0;
        events?.NoteFailed(mustBeUndone: undoes);
        if (undoes) _unsaved.Clear();
        return true;
    }
}
