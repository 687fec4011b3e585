using System.Runtime.InteropServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Simulator;

/// <summary>
/// A grain that stages an event for each change, in the real <see cref="Outbox"/>. Its state lists its changes. After a
/// failed write it repeats the write, keeps its events, or undoes its changes with or without saying so.
/// </summary>
internal sealed class StagingGrain
{
    private readonly StreamWorld _world;
    private readonly StateAddress _address;
    private readonly Random _random;
    private readonly Outbox _outbox;
    private readonly List<SimulatedEvent> _unsaved = [];
    private StreamSilo _silo;
    private int[] _stored = [];
    private RecordVersion _version;
    private bool _mustRead = true;

    public StagingGrain(StreamWorld world, StateAddress address, Random random)
    {
        (_world, _address, _random, _silo) = (world, address, random, world.AnySilo());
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
        StoredRecord? record = await _silo.Rows.ReadAsync(_address, default);
        _outbox.Discard(Held);
        NoteStored(record?.Value is { } bytes ? [.. MemoryMarshal.Cast<byte, int>(bytes.Span)] : [], record?.Version ?? default);
    }

    private void NoteStored(int[] changes, RecordVersion version)
    {
        foreach (int change in changes) _world.Ledger.Events[change].MustArrive = true;
        (_stored, _version, _mustRead) = (changes, version, false);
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
        try
        {
            _mustRead = events?.Accept(value, claims: [value?.ToArray() ?? []]) == false;
            if (_mustRead || IsRefused(events)) return;
            RecordWrite write =
                await _silo.Rows.ChangeAsync(_address, _version, new(value, StateFacts.None) { Events = events }, default);
            if (_mustRead = !write.Applied) return;
            events?.NoteCommitted(write.Version.Number);
            _world.Count("staged events", _unsaved.Count);
            NoteStored(changes ?? [], write.Version);
        }
        catch (Exception failure) when (_silo.Explains(failure))
        {
            events?.NoteFailed(mustBeUndone: false);
            // A write that expects no state can still be applied after the state was written and deleted.
            if (_version.Number == 0) _unsaved.ForEach(change => change.MayBeLate = true);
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
