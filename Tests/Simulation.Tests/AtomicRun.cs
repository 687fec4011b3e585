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
/// answers are lost. Each call adds its number to a list, unless it throws, meets an outage or changes nothing.
/// </summary>
internal sealed class AtomicRun
{
    private const int Callers = 3, CallsEach = 12;

    /// <summary>
    /// The outcomes that are not a place in the list. A call that changes nothing subtracts the length that it saw.
    /// </summary>
    private const int Threw = -1, Outage = -2, Unchanged = -3;

    private static readonly StateAddress s_state = new(new("app", "Default", "account", "s"), "1");

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(10);

    private readonly int _seed;
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly ProviderRuntime _runtime;
    private readonly ClientProcess[] _processes;
    private readonly Activation?[] _activations = new Activation?[2];
    private readonly Dictionary<int, int> _outcomes = [];

    /// <summary>How long the list was known to be when each call began.</summary>
    private readonly Dictionary<int, int> _lengthsBefore = [];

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
        for (int seed = 1; seed <= 12; seed++) Run(seed, faults);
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

    private static bool IsNamed(int call) => call % 2 == 0;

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
        _lengthsBefore[call] = _outcomes.Values.Append(Threw).Max() + 1;
        int outcome = await InvokeAsync(call, invocation: $"{call}");
        // After an outage, the application may repeat a named call, or give it up.
        for (int invocation = 1; outcome == Outage && IsNamed(call) && _random.Next(3) == 0; invocation++)
            outcome = await InvokeAsync(call, $"{call}.{invocation}");
        return outcome;
    }

    private async Task<int> InvokeAsync(int call, string invocation)
    {
        string slot = _slots[call % Callers];
        List<Task<AttemptResult<int>?>> attempts = [];
        for (bool isRepeat = false; ; isRepeat = true, _repeats++)
        {
            if (isRepeat) _slots[call % Callers] = $"slot-{call}";
            CallIdentity identity = IsNamed(call)
                ? CallIdentity.Named(s_state.Path, $"{call}", invocation, new(1, []), isRepeat, s_timeout)
                : CallIdentity.Generated(s_state.Path, invocation, slot, isRepeat, s_timeout);
            attempts.Add(DeliverAsync(call, identity));
            await Task.WhenAny(
                attempts[^1], Task.Delay(TimeSpan.FromMilliseconds(_random.Next(50, 1500)), _cluster.Time));
            foreach (Task<AttemptResult<int>?> answered in attempts.FindAll(attempt => attempt.IsCompleted))
            {
                attempts.Remove(answered);
                bool isReplyLost = _random.Next(5) == 0;
                if (await answered is { } answer && !isReplyLost && (answer.IsStored || !isRepeat))
                    return answer.Outcome;
            }
        }
    }

    private async Task<AttemptResult<int>?> DeliverAsync(int call, CallIdentity identity)
    {
        if (_random.Next(5) == 0) await Task.Delay(TimeSpan.FromMilliseconds(_random.Next(5000)), _cluster.Time);
        Activation activation = FindActivation(_random.Next(2));
        return await (activation.Queue = ServeAsync(activation, activation.Queue, call, identity));
    }

    private Activation FindActivation(int silo) => _activations[silo] is { IsRetired: false } active
        ? active
        : _activations[silo] = new(new StateRows(
            _processes[silo].Client, "app", () => Task.FromResult(true), new(_processes[silo].Client, _runtime)));

    /// <returns>Null if the attempt has not settled the call.</returns>
    private async Task<AttemptResult<int>?> ServeAsync(
        Activation activation, Task earlier, int call, CallIdentity identity)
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
            return await new Attempt(activation, identity, call, _random.Next(7)).ExecuteAsync();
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
        foreach ((int call, int outcome) in _outcomes.Where(outcome => outcome.Value <= Unchanged))
            Assert.True(Unchanged - outcome >= _lengthsBefore[call],
                $"seed {_seed}: call {call} has seen a state that was out of date");
        Assert.NotEmpty(list);
    }

    private sealed class Activation(StateRows rows)
    {
        public StateRows Rows => rows;

        public Task<AttemptResult<int>?> Queue { get; set; } = Task.FromResult<AttemptResult<int>?>(null);

        public int[]? List { get; set; }

        public RecordVersion Version { get; set; }

        public bool IsRetired { get; set; }
    }

    /// <param name="luck">Each run of a method may end differently.</param>
    private sealed class Attempt(Activation activation, CallIdentity identity, int call, int luck)
        : AtomicAttempt<int>(activation.Rows.Records, identity)
    {
        private readonly int[] _before = activation.List!;

        protected override TimeSpan RepeatTime => TimeSpan.MaxValue;

        protected override bool HasChanges => activation.List != _before;

        protected override Task<int> RunAsync()
        {
            if (luck is 0 or 3) return Task.FromResult(Unchanged - _before.Length);
            activation.List = [.. _before, call];
            return luck switch
            {
                1 => throw new InvalidOperationException(),
                2 => throw new IOException(),
                _ => Task.FromResult(_before.Length),
            };
        }

        protected override async Task CommitAsync(WritePlan? receipt)
        {
            if (!HasChanges)
            {
                receipt!.RequireVersion(s_state.RowKey, activation.Version.Number, Reason.UnchangedState);
                if (await receipt.CommitAsync(activation.Rows.Store, default) is not null) throw NewConflict();
                return;
            }
            var change = new StateChange(Encoding.ASCII.GetBytes(string.Join(' ', activation.List!)), StateFacts.None) { Also = receipt };
            RecordWrite write = await activation.Rows.ChangeAsync(s_state, activation.Version, change, default);
            activation.Version = write.Applied ? write.Version : throw NewConflict();
        }

        protected override Task UndoAsync()
        {
            activation.List = _before;
            return Task.CompletedTask;
        }

        protected override async Task<bool> IsCurrentAsync() =>
            await activation.Rows.Records.VersionOfAsync(s_state.RowKey, default) == activation.Version;

        protected override void Retire() => activation.IsRetired = true;

        protected override Exception NewConflict() =>
            new ConflictException("Another attempt or activation has written.");

        protected override int OutcomeOf(Exception failure) => IsOutage(failure) ? Outage : Threw;

        protected override int OutcomeOfReusedName() => throw new InvalidProgramException("No name is used twice.");

        protected override bool IsOutage(Exception failure) => failure is IOException;

        protected override byte[] Encode(int outcome) => BitConverter.GetBytes(outcome);

        protected override int Decode(byte[] outcome) => BitConverter.ToInt32(outcome);

        /// <summary>A process that has died answers nobody, whatever its calls throw.</summary>
        protected override bool IsUnsettled(Exception failure) =>
            failure is ConflictException or ObjectDisposedException or OperationCanceledException
                || IsStoreSilent(failure);
    }
}
