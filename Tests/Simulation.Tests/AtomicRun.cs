using System.Text;
using Orleans.Raft.Common;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>
/// Callers repeat atomic calls to two activations of one grain, while processes stall and die, nodes crash, and
/// answers are lost. Each call adds its number to a list, unless it throws or changes nothing.
/// </summary>
internal sealed class AtomicRun
{
    private const int Callers = 3, CallsEach = 12;

    /// <summary>The outcomes that are not a place in the list.</summary>
    private const int Threw = -1, Unchanged = -2;

    private static readonly StateAddress s_state = new(new("app", "Default", "account", "s"), "1");

    private readonly int _seed;
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly ProviderRuntime _runtime;
    private readonly ClientProcess[] _processes;
    private readonly Activation?[] _activations = new Activation?[2];
    private readonly Dictionary<int, int> _outcomes = [];

    /// <summary>A caller uses its slot again until it has repeated a call.</summary>
    private readonly string[] _slots = [.. Enumerable.Range(0, Callers).Select(caller => $"first-{caller}")];

    private int _repeats;

    private AtomicRun(int seed, FaultPoints faults)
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
    }

    public static void Check(FaultPoints faults)
    {
        for (int seed = 1; seed <= 6; seed++) Run(seed, faults);
    }

    /// <returns>How many repeats were sent.</returns>
    public static int Run(int seed, FaultPoints faults = default)
    {
        var run = new AtomicRun(seed, faults);
        // A state and its receipts are seldom in different groups, but must work there too.
        if (seed % 3 == 0) run._cluster.Complete(new SplitRequest(ProviderKeys.Encode(s_state.Path + "/c")));
        run._cluster.ClientLoss = 0.05;
        Running<bool>[] callers = [.. Enumerable.Range(0, Callers).Select(caller => run._cluster.Begin(async () =>
        {
            for (int call = caller; call < Callers * CallsEach; call += Callers) run._outcomes[call] = await run.CallAsync(call);
        }))];
        for (int second = 0; !Array.TrueForAll(callers, caller => caller.HasEnded); second++)
        {
            Assert.True(second < 600, $"seed {seed}: the calls do not end");
            run._cluster.RunFor(TimeSpan.FromSeconds(1));
            if (run._random.Next(6) == 0) run.Crash();
        }
        Assert.All(callers, caller => Assert.True(caller.Result));
        run._cluster.ClientLoss = 0;
        // The requests of stalled processes have arrived by then.
        run._cluster.RunFor(TimeSpan.FromSeconds(10));
        run.Compare();
        return run._repeats;
    }

    private static int[] ListIn(StoredRecord? record) =>
        record?.Value is { } value ? [.. Encoding.ASCII.GetString(value.Span).Split(' ').Select(int.Parse)] : [];

    private void Disturb(ClientProcess process, GroupRequest request)
    {
        if (request.Kind == RequestKind.Write && _random.Next(8) == 0) process.Stall(TimeSpan.FromMilliseconds(_random.Next(2500)));
    }

    private void Crash()
    {
        int silo = _random.Next(2);
        _processes[silo].Die();
        _activations[silo] = null;
        NodeName node = _cluster.Names[_random.Next(3)];
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
    }

    private async Task<int> CallAsync(int call)
    {
        string slot = _slots[call % Callers];
        for (bool isRepeat = false; ; isRepeat = true, _repeats++)
        {
            int silo = _random.Next(2);
            if (_activations[silo] is not { IsRetired: false } activation)
                activation = _activations[silo] = new(new StateRows(_processes[silo].Client, "app", () => Task.FromResult(true),
                    new(_processes[silo].Client, _runtime)));
            if (isRepeat) _slots[call % Callers] = $"{call}";
            CallIdentity identity = call % 5 == 0
                ? CallIdentity.Named(s_state.Path, $"{call}", fingerprint: [], isRepeat, TimeSpan.FromMinutes(10))
                : CallIdentity.Generated(s_state.Path, $"{call}", slot, isRepeat, TimeSpan.FromMinutes(10));
            Task<int?> attempt = activation.Queue = ServeAsync(activation, activation.Queue, call, identity);
            await Task.WhenAny(attempt, Task.Delay(TimeSpan.FromMilliseconds(_random.Next(50, 1500)), _cluster.Time));
            bool isReplyLost = _random.Next(5) == 0;
            if (attempt.IsCompleted && await attempt is { } outcome && !isReplyLost) return outcome;
        }
    }

    /// <returns>Null if the attempt has not settled the call.</returns>
    private async Task<int?> ServeAsync(Activation activation, Task earlier, int call, CallIdentity identity)
    {
        await earlier;
        if (activation.IsRetired) return null;
        try
        {
            if (activation.List is null)
            {
                StoredRecord? record = await activation.Rows.ReadAsync(s_state, default);
                (activation.List, activation.Version) = (ListIn(record), record?.Version ?? default);
            }
            return await new Attempt(activation, call, _random.Next(4)).ExecuteAsync(identity);
        }
        catch (Exception failure) when (failure is KeyValueException or TimeoutException or ObjectDisposedException
            or OperationCanceledException)
        {
            return null;
        }
    }

    private void Compare()
    {
        int[] list = ListIn(_cluster.Run(() => new RecordStore(_cluster.CreateClient(), _runtime).ReadAsync(s_state.RowKey, default)));
        foreach ((int call, int place) in _outcomes.Where(outcome => outcome.Value >= 0))
            Assert.True(place < list.Length && list[place] == call, $"seed {_seed}: call {call} has got a reply that was not stored");
        Assert.True(list.Distinct().Count() == list.Length, $"seed {_seed}: a call has taken effect twice");
        foreach (int call in list)
            Assert.True(_outcomes[call] >= 0, $"seed {_seed}: call {call} has taken effect although its caller was told otherwise");
        Assert.NotEmpty(list);
    }

    private sealed class Activation(StateRows rows)
    {
        public StateRows Rows => rows;

        public RecentReceipts Receipts { get; } = new(new());

        public Task<int?> Queue { get; set; } = Task.FromResult<int?>(null);

        public int[]? List { get; set; }

        public RecordVersion Version { get; set; }

        public bool IsRetired { get; set; }
    }

    /// <param name="luck">Each run of a method may end differently.</param>
    private sealed class Attempt(Activation activation, int call, int luck)
        : AtomicAttempt<int>(activation.Rows.Records, activation.Receipts)
    {
        private readonly int[] _before = activation.List!;

        protected override TimeSpan RepeatTime => TimeSpan.MaxValue;

        protected override bool HasChanges => activation.List != _before;

        protected override Task<int> RunAsync()
        {
            if (luck == 0) return Task.FromResult(Unchanged);
            activation.List = [.. _before, call];
            return luck == 1 ? throw new InvalidOperationException() : Task.FromResult(_before.Length);
        }

        protected override async Task CommitAsync(WritePlan? receipt)
        {
            if (!HasChanges)
            {
                if (await receipt!.CommitAsync(activation.Rows.Store, default) is not null) throw Conflict();
                return;
            }
            var change = new StateChange(Encoding.ASCII.GetBytes(string.Join(' ', activation.List!)), StateFacts.None) { Also = receipt };
            RecordWrite write = await activation.Rows.ChangeAsync(s_state, activation.Version, change, default);
            activation.Version = write.Applied ? write.Version : throw Conflict();

            static ConflictException Conflict() => new("Another attempt or activation has written.");
        }

        protected override Task UndoAsync()
        {
            activation.List = _before;
            return Task.CompletedTask;
        }

        protected override async Task<bool> IsCurrentAsync() =>
            await activation.Rows.Records.VersionOfAsync(s_state.RowKey, default) == activation.Version;

        protected override void Retire() => activation.IsRetired = true;

        protected override int OutcomeOf(Exception failure) => Threw;

        protected override byte[] Encode(int outcome) => BitConverter.GetBytes(outcome);

        protected override int Decode(byte[] outcome) => BitConverter.ToInt32(outcome);

        /// <summary>A process that has died answers nobody, whatever its calls throw.</summary>
        protected override bool IsUnsettled(Exception failure) =>
            failure is ConflictException or ObjectDisposedException or OperationCanceledException || base.IsUnsettled(failure);
    }
}
