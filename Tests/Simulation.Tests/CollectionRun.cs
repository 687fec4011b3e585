using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>
/// Two silos each have an activation of one grain, which changes, clears and reads its collection. Both delete the
/// cleared rows. Silos stall and die, nodes crash, and answers are lost.
/// </summary>
/// <remarks>Each commit also appends a <see cref="Turn"/> to a queue, from which a model replays them.</remarks>
internal sealed class CollectionRun
{
    private const int TurnsEach = 30, Keys = 12;

    private static readonly CollectionAddress s_address = new(new(new("app", "Default", "account", "s"), "a"), "lines");
    private static readonly string s_turns = $"{s_address.Place.Path}/turns/";

    private readonly int _seed;
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly ProviderRuntime _runtime;
    private readonly ClientProcess[] _processes;
    private readonly KvClient _operator;

    private CollectionRun(int seed, FaultPoints faults)
    {
        (_seed, _random) = (seed, new Random(seed));
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)seed,
            Controller = new ControllerOptions(),
            Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(1) },
        });
        _runtime = new ProviderRuntime(_cluster.Time, _cluster.Scheduler, _random.NextInt64) { Faults = faults };
        _processes = [new(_cluster, Disturb), new(_cluster, Disturb)];
        _operator = _cluster.CreateClient();
    }

    public static void Check(FaultPoints faults)
    {
        for (int seed = 1; seed <= 6; seed++) Run(seed, faults);
    }

    /// <returns>How many commits were stored.</returns>
    public static int Run(int seed, FaultPoints faults = default)
    {
        var run = new CollectionRun(seed, faults);
        // The entries lie in another group than their head.
        if (seed % 2 == 0) run._cluster.Complete(new SplitRequest(s_address.Place.GuardKey));
        run._cluster.RunFor(TimeSpan.FromSeconds(3));
        run._cluster.ClientLoss = 0.03;
        Running<bool>[] silos =
            [.. run._processes.Select(process => run._cluster.Begin(() => run.PlayAllAsync(process)))];
        for (int second = 0; !Array.TrueForAll(silos, silo => silo.HasEnded); second++)
        {
            Assert.True(second < 600, $"seed {seed}: the silos do not end");
            run._cluster.Begin(() => TryAsync(() => SweepAsync(run._processes[run._random.Next(2)].Client)));
            run._cluster.RunFor(TimeSpan.FromSeconds(1));
            if (run._random.Next(8) == 0) run.Crash();
        }
        Assert.All(silos, silo => Assert.True(silo.Result));
        run._cluster.ClientLoss = 0;
        // The requests of stalled processes have arrived by then.
        run._cluster.RunFor(TimeSpan.FromSeconds(15));
        return run._cluster.Run(run.CompareAsync);
    }

    /// <returns>False after a fault. The comparison goes by what is stored, whatever the work was told.</returns>
    private static async Task<bool> TryAsync(Func<Task> work)
    {
        try
        {
            await work();
            return true;
        }
        catch (Exception failure)
            when (failure is KeyValueException or ObjectDisposedException or OperationCanceledException)
        {
            return false;
        }
    }

    private static Task SweepAsync(KvClient client)
    {
        var cleared = new ClearedEntries(client, "app");
        return cleared.DeleteAsync(cleared.All, default);
    }

    private static async Task<string> ReadAsync(EntryReader reader)
    {
        RowPage page = await reader.ReadPageAsync(EntrySpan.All(isDescending: false), Keys, default);
        return string.Join(' ', page.Entries.Select(entry => $"{entry.Key.Span[0]}={entry.Row[0]}"));
    }

    private void Disturb(ClientProcess process, GroupRequest request)
    {
        if (request.Kind == RequestKind.Write && _random.Next(25) == 0)
            process.Stall(TimeSpan.FromMilliseconds(_random.Next(2500)));
    }

    private void Crash()
    {
        _processes[_random.Next(2)].Die();
        NodeName node = _cluster.Names[_random.Next(3)];
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
    }

    private HeldCollection Activate(KvClient client) =>
        new(new RecordStore(client, _runtime), new CollectionPlaces(client), s_address);

    private async Task PlayAllAsync(ClientProcess process)
    {
        HeldCollection held = Activate(process.Client);
        for (int turn = 0; turn < TurnsEach; turn++)
        {
            if (!await TryAsync(() => PlayAsync(held))) held = Activate(process.Client);
            await Task.Delay(TimeSpan.FromMilliseconds(_random.Next(4) == 0 ? _random.Next(2000) : 1), _cluster.Time);
        }
    }

    private async Task PlayAsync(HeldCollection held)
    {
        var changes = new EntryChanges();
        Edit[] edits = [.. Enumerable.Range(0, _random.Next(1, 5)).Select(_ => DrawEdit())];
        foreach ((byte? key, byte? value) in edits)
        {
            if (key is null) changes.Clear();
            else changes.Add(new[] { key.Value }, new EntryChange(value is null ? null : [value.Value]));
        }
        held.EndRemembering();
        if (_random.Next(3) == 0) held.BeginRemembering();
        var reader = new EntryReader(held, () => changes);
        (string entries, long count) = (await ReadAsync(reader), await reader.CountAsync(default));

        var planner = new EntryPlanner(held, (_, change) => new(change.Row!));
        foreach (bool mayGuess in (bool[])[true, false])
        {
            var plan = new WritePlan();
            PlannedHead planned = await planner.PlanAsync(plan, changes, mayGuess);
            var turn = new Turn(held.Head?.Stamp, edits, entries, count, planned.Head?.Stamp);
            plan.Enqueue(ProviderKeys.Encode(s_turns), JsonSerializer.SerializeToUtf8Bytes(turn), Reason.Event);
            Refusal? refusal = await plan.CommitAsync(held.Records.Store, default);
            if (refusal?.Reason == Reason.NewEntry) continue;
            if (refusal is not null) break;
            planner.NoteCommitted(planned);
            return;
        }
        throw new ConflictException("Another activation has written.");
    }

    private Edit DrawEdit() => _random.Next(20) switch
    {
        0 => new(Key: null, Value: null),
        < 6 => new((byte)_random.Next(Keys), Value: null),
        _ => new((byte)_random.Next(Keys), (byte)_random.Next(256)),
    };

    private async Task<int> CompareAsync()
    {
        Turn[] turns = await new StoreQueue(_operator, s_turns).ReadAsync()
            .Select(item => JsonSerializer.Deserialize<Turn>(item.Value.Span)!).ToArrayAsync();
        Require(turns.Zip(turns.Skip(1)).All(pair => pair.First.Left == pair.Second.Known),
            "an outdated activation has committed");
        SortedDictionary<byte, byte> model = [];
        foreach (Turn turn in turns)
        {
            foreach ((byte? key, byte? value) in turn.Edits)
            {
                if (key is null) model.Clear();
                else if (value is null) model.Remove(key.Value);
                else model[key.Value] = value.Value;
            }
            RequireModel(turn.Entries, turn.Count);
        }
        await SweepAsync(_operator);
        var reader = new EntryReader(Activate(_operator), () => new EntryChanges());
        RequireModel(await ReadAsync(reader), await reader.CountAsync(default));
        int rows = await _operator.ScanAsync(KeyRange.Prefix(StateKind.Root), new(CollectionAddress.Family))
            .CountAsync(row => StateSplits.IsEntry(row.Key.Span));
        Require(rows == model.Count, "rows of cleared entries remain");
        return turns.Length;

        void RequireModel(string entries, long count)
        {
            Require(entries == string.Join(' ', model.Select(one => $"{one.Key}={one.Value}")), "the entries differ");
            Require(count == model.Count, "the count differs");
        }
    }

    private void Require(bool holds, string violation) => Assert.True(holds, $"seed {_seed}: {violation}");

    /// <summary>Without a key it clears, and without a value it removes.</summary>
    private sealed record Edit(byte? Key, byte? Value);

    /// <summary>What an activation has changed and then read, between the stamps of two heads.</summary>
    private sealed record Turn(long? Known, Edit[] Edits, string Entries, long Count, long? Left);
}
