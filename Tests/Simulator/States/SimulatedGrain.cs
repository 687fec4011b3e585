using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>The one writer of a state, and the model of it. It moves between silos, and keeps its ETag.</summary>
internal sealed class SimulatedGrain(StateWorld world, StateAddress address, Random random)
{
    /// <summary>The writes without an answer, with the versions that they expect. Null is a clear.</summary>
    private readonly List<(Person? Value, long Expected, TimeSpan Began)> _unanswered = [];

    private RecordVersion _version;
    private TimeSpan _writtenAt;
    private bool _wasRefused;

    /// <summary>Whether the version is that of a row under the old key, which the row loses when it moves.</summary>
    private bool _hasOldVersion;

    private Person?[] _inFlight = [];

    /// <summary>Raised before a write is sent.</summary>
    public event Action<StateAddress, Person?>? Writing;

    public StateAddress Address => address;

    /// <summary>The value that was last acknowledged or read.</summary>
    public Person? Known { get; private set; }

    /// <summary>The values that the state may have now, or may get without a further write.</summary>
    public IEnumerable<Person?> Possible => [Known, .. _inFlight, .. _unanswered.Select(write => write.Value)];

    public async Task CallAsync()
    {
        SimulatedSilo silo = world.Silos[random.Next(world.Silos.Length)];
        await silo.TryAsync(rows => !world.IsUpgraded ? WriteOldAsync(silo, rows)
            : _wasRefused || _hasOldVersion || random.Next(4) == 0 ? ReadAsync(rows)
            : _version.IsFleeting && _unanswered is [] && random.Next(2) == 0 ? OutliveRowAsync(rows)
            : world.Recording.Records(address) && random.Next(6) == 0 ? world.Recording.CheckHistoryAsync(rows, address, random)
            : ChangeAsync(silo, rows));
    }

    public async Task ReadAsync(StateRows rows)
    {
        StoredRecord? record = await rows.ReadAsync(address, default);
        Person? read = record?.Value is { } bytes ? Person.Decode(bytes) : null;
        if (read == Known && _wasRefused && read is not null)
            world.Violation($"a write of the state {address} was refused, although it had not changed");
        if (read != Known) Explain(read);
        if (record is { Value: null, Version.IsFleeting: false } && !StateWorld.KeepsRows(address.Kind))
            world.Violation($"the state {address} has left an empty row for good");
        Note(read, record?.Version ?? default);
        world.Count("state reads");
    }

    /// <summary>Ends the empty row's time to live, so that the key is used again like a new one.</summary>
    private Task<Refusal?> OutliveRowAsync(StateRows rows)
    {
        world.Recording.ForgetVersions(address);
        return new WritePlan().RequireVersion(address.RowKey, _version.Number, Reason.Record)
            .Delete(address.RowKey, Reason.Record).CommitAsync(rows.Store, default);
    }

    private void Explain(Person? read)
    {
        if (_unanswered.FindIndex(write => write.Value == read) is >= 0 and var late)
        {
            _writtenAt = _unanswered[late].Began;
            _unanswered.RemoveAt(late);
        }
        else if (read is not null)
        {
            world.Violation($"the state {address} is {read}, which no write explains; it was {Known}");
        }
        else if (world.MayHaveExpired(Known!, _writtenAt)
            || _unanswered.Exists(write => world.MayHaveExpired(write.Value!, write.Began)))
        {
            world.Count("expired states");
        }
        else
        {
            world.Violation($"the state {address} is gone, although no present rule lets {Known} expire");
        }
    }

    private void Note(Person? value, RecordVersion version)
    {
        // A state can be missing again, but it never has a version again. The move of its key changes the version too.
        if (value != Known) _unanswered.RemoveAll(write => write.Expected != 0);
        (Known, _version, _wasRefused, _hasOldVersion) = (value, version, false, false);
    }

    /// <summary>Reads and writes under the old key as a silo of 0.7.0 does, whose write may meet the move.</summary>
    private async Task WriteOldAsync(SimulatedSilo silo, StateRows rows)
    {
        await world.PrepareAsync(rows, address.Kind);
        byte[] key = StateWorld.OldKeyOf(address);
        StoredRecord? record = await rows.Records.ReadAsync(key, default);
        if (world.IsUpgraded) return;
        Person? read = record?.Value is { } bytes ? Person.Decode(bytes) : null;
        if (read != Known) Explain(read);
        Note(read, record?.Version ?? default);
        (Person next, TimeSpan began) = (world.NewPerson(address, random), world.Cluster.Time.Now);
        WritePlan? creation = record is null
            ? new WritePlan().RequireAbsent(ProviderKeys.Encode(StateLayout.Root + StateWorld.Service), Reason.Move)
            : null;
        _inFlight = [next];
        Writing?.Invoke(address, next);
        try
        {
            RecordWrite write = await rows.Records.WriteAsync(key, next.Encode(), _version, default, also: creation);
            if (!write.Applied) return;
            Note(next, write.Version);
            _writtenAt = began;
        }
        catch (Exception failure) when (failure is OutcomeUnknownException || silo.HasDied(rows))
        {
            _unanswered.Add((next, _version.Number, began));
        }
        finally
        {
            (_inFlight, _hasOldVersion) = ([], true);
        }
    }

    private async Task ChangeAsync(SimulatedSilo silo, StateRows rows)
    {
        await world.PrepareAsync(rows, address.Kind);
        Release release = silo.Release;
        Person? next = random.Next(8) == 0 ? null : world.NewPerson(address, random);
        var change = new StateChange(next is null ? default(ReadOnlyMemory<byte>?) : next.Encode(), release.FactsOf(next))
        {
            KeepsRow = StateWorld.KeepsRows(address.Kind),
            FactsOf = stored => release.FactsOf(Person.Decode(stored)),
        };
        TimeSpan began = world.Cluster.Time.Now;
        bool isRecorded = world.Recording.Records(address);
        _inFlight = [next];
        Writing?.Invoke(address, next);
        try
        {
            RecordWrite write = await rows.ChangeAsync(address, _version, change, default);
            _wasRefused = !write.Applied;
            if (!write.Applied) return;
            if (isRecorded) world.Recording.NoteWrite(address, _version, write.Version.Number, next, rows.Runtime.Now);
            Note(next, write.Version);
            _writtenAt = began;
            world.Count(write.Version.HasChunks ? "large states" : "state writes");
        }
        catch (Exception failure) when (failure is OutcomeUnknownException || silo.HasDied(rows))
        {
            _unanswered.Add((next, _version.Number, began));
        }
        catch (TakenValueException)
        {
            world.Count("taken values");
        }
        catch (InvalidOperationException) when (!release.Indexes.Contains(Person.ByEmail))
        {
            // This silo lacks the unique index.
        }
        finally
        {
            _inFlight = [];
        }
    }
}
