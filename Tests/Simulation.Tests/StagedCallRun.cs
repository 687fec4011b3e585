using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>
/// Three grains stage calls for each other. Each of two silos has an activation of every grain, a courier and sweeps.
/// Silos stall and die, nodes crash, deliveries are lost, late or doubled, and each run of a method may end
/// differently.
/// </summary>
/// <remarks>A state lists what its grain has sent, got and been told, as in <c>sent:7 got:3 told:7</c>.</remarks>
internal sealed class StagedCallRun
{
    private const int Grains = 3, CallsEach = 14;

    private static readonly CallKeys s_keys = new("app");
    private static readonly StateKind s_kind = new("app", "Default", "account", "s");

    private readonly int _seed;
    private readonly StoreCluster _cluster;
    private readonly Random _random;
    private readonly ProviderRuntime _runtime;
    private readonly ClientProcess[] _processes;
    private readonly Silo[] _silos;
    private readonly KvClient _operator;

    /// <summary>The calls whose dead letters were repeated, which may therefore come out of their order.</summary>
    private readonly HashSet<int> _repeated = [];

    private readonly Dictionary<int, int> _targets = [];
    private bool _isCalm;

    private StagedCallRun(int seed, FaultPoints faults)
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
        _silos = [.. _processes.Select(process => new Silo(this, process.Client))];
        _operator = _cluster.CreateClient();
    }

    public static void Check(FaultPoints faults)
    {
        for (int seed = 1; seed <= 6; seed++) Run(seed, faults);
    }

    /// <returns>How many calls were stored.</returns>
    public static int Run(int seed, FaultPoints faults = default)
    {
        var run = new StagedCallRun(seed, faults);
        // The grains lie in two groups, or a grain's calls in another group than its state.
        if (seed % 3 == 1) run._cluster.Complete(new SplitRequest(AddressOf(1).GuardKey));
        if (seed % 3 == 2) run._cluster.Complete(new SplitRequest(AddressOf(1).RowKey));
        run._cluster.RunFor(TimeSpan.FromSeconds(3));
        run._cluster.Run(() => new ReceiptPlaces(run._operator, CallKeys.PlaceOf).FindAsync(s_kind).AsTask());
        run._cluster.ClientLoss = 0.05;
        Running<bool>[] senders =
            [.. Enumerable.Range(0, Grains).Select(grain => run._cluster.Begin(() => run.SendAllAsync(grain)))];
        for (int second = 0; !Array.TrueForAll(senders, sender => sender.HasEnded); second++)
        {
            Assert.True(second < 600, $"seed {seed}: the senders do not end");
            run.RunSecond();
            if (run._random.Next(5) == 0) run.Crash();
            if (run._random.Next(4) == 0) run._cluster.Begin(() => Attempt(run.RepeatLetterAsync));
        }
        Assert.All(senders, sender => Assert.True(sender.Result));
        (run._cluster.ClientLoss, run._isCalm) = (0, true);
        // The requests of stalled processes, and the late deliveries, have arrived by then.
        for (int second = 0; second < 8 || run.CountWaiting() > 0; second++)
        {
            Assert.True(second < 120, $"seed {seed}: calls keep waiting");
            run.RunSecond();
        }
        return run.Compare();
    }

    private static StateAddress AddressOf(int grain) => new(s_kind, $"{grain}");

    private static GrainName NameOf(int grain) => new("account", $"{grain}");

    private static string[] ListIn(StoredRecord? record) =>
        record?.Value is { } value ? Encoding.ASCII.GetString(value.Span).Split(' ') : [];

    /// <summary>A process that has died answers nobody, whatever its calls throw.</summary>
    private static bool IsFault(Exception failure) =>
        failure is KeyValueException or ObjectDisposedException or OperationCanceledException;

    private static async Task Attempt(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception failure) when (IsFault(failure))
        {
            // The comparison goes by what is stored, whatever the work was told.
        }
    }

    private bool Happens(int oneIn) => !_isCalm && _random.Next(oneIn) == 0;

    private Task DelayAsync(int maxMilliseconds) =>
        Task.Delay(TimeSpan.FromMilliseconds(_random.Next(maxMilliseconds)), _cluster.Time);

    private void Disturb(ClientProcess process, GroupRequest request)
    {
        if (request.Kind == RequestKind.Write && Happens(20))
            process.Stall(TimeSpan.FromMilliseconds(_random.Next(2500)));
    }

    private void RunSecond()
    {
        CallCourier courier = _silos[_random.Next(2)].Courier;
        _cluster.Begin(() => Attempt(() => new CallSweep(courier, s_keys).RunAsync(default)));
        _cluster.RunFor(TimeSpan.FromSeconds(1));
    }

    private void Crash()
    {
        int silo = _random.Next(2);
        _processes[silo].Die();
        _silos[silo].IsDead = true;
        _silos[silo] = new Silo(this, _processes[silo].Client);
        NodeName node = _cluster.Names[_random.Next(3)];
        _cluster.CrashNode(node);
        _cluster.StartNode(node);
    }

    private async Task SendAllAsync(int grain)
    {
        for (int round = 0; round < CallsEach; round++)
        {
            // One commit has up to three calls.
            StagedCall[] calls = [.. Enumerable.Range(0, 1 + _random.Next(3)).Select(_ => DrawCall(grain))];
            await Attempt(() => FindActivation(grain).TakeTurnAsync(activation => activation.SendAsync(calls)));
            await DelayAsync(600);
        }
    }

    private StagedCall DrawCall(int sender)
    {
        int id = _targets.Count;
        _targets[id] = _random.Next(Grains);
        return new StagedCall(NameOf(sender), NameOf(_targets[id]), new("got", BitConverter.GetBytes(id)))
        {
            IfRefused = _random.Next(3) == 0 ? null : new("told", BitConverter.GetBytes(id)),
        };
    }

    /// <summary>Most calls reach the same activation, as they do in Orleans.</summary>
    private Activation FindActivation(int grain) => _silos[(grain + (Happens(5) ? 1 : 0)) % 2].Find(grain);

    private async Task<DeliveryAnswer> DeliverAsync(GrainName target, byte[][] rows)
    {
        if (Happens(4)) _ = Attempt(() => ServeAsync(late: true));
        if (Happens(10)) throw new TimeoutException("The delivery is lost.");
        DeliveryAnswer answer = await ServeAsync(late: Happens(10));
        return Happens(8) ? throw new TimeoutException("The answer is lost.") : answer;

        async Task<DeliveryAnswer> ServeAsync(bool late)
        {
            await DelayAsync(late ? 4000 : 5);
            StagedCall[] calls = Array.ConvertAll(rows, row => StagedCall.Decode(default, row));
            DeliveryAnswer? served = null;
            await FindActivation(int.Parse(target.Key))
                .TakeTurnAsync(async activation => served = await activation.ServeAsync(calls));
            return served!;
        }
    }

    private async Task RepeatLetterAsync()
    {
        var letters = new DeadCalls(_operator, s_keys, _runtime);
        if (await letters.ListAsync(default).FirstOrDefaultAsync() is not { } letter) return;
        _repeated.Add(BitConverter.ToInt32(letter.Call.Body.Request));
        await letters.ResendAsync(letter.Call.Id, default);
    }

    private int CountWaiting() => _cluster.Run(
        () => new CallSearch(_operator, s_keys, Consistency.Linearizable).ListAsync(default).CountAsync().AsTask());

    private int Compare()
    {
        var records = new RecordStore(_operator, _runtime);
        string[][] states = [.. Enumerable.Range(0, Grains)
            .Select(grain => ListIn(_cluster.Run(() => records.ReadAsync(AddressOf(grain).RowKey, default))))];
        int[] dead = _cluster.Run(() => new DeadCalls(_operator, s_keys, _runtime).ListAsync(default)
            .Select(letter => BitConverter.ToInt32(letter.Call.Body.Request)).ToArrayAsync().AsTask());
        int[][] sent = Find("sent"), got = Find("got"), told = Find("told");
        int[] effects = [.. got.SelectMany(ids => ids)], refusals = [.. told.SelectMany(ids => ids), .. dead];
        Require(effects.Distinct().Count() == effects.Length, "a call has taken effect twice");
        Require(!effects.Intersect(refusals).Any(), "a call has taken effect although it was refused");
        Require(refusals.Distinct().Count() == refusals.Length, "a refusal was reported twice");
        int[] stored = [.. sent.SelectMany(ids => ids)];
        Require(!effects.Concat(refusals).Except(stored).Any(), "a call that was not stored was delivered");
        Require(!stored.Except(effects).Except(refusals).Any(), "a call is lost");
        for (int target = 0; target < Grains; target++)
        {
            Require(Array.TrueForAll(got[target], id => _targets[id] == target), "a call has reached another grain");
            foreach (int[] ofSender in sent)
            {
                int[] arrived = [.. got[target].Intersect(ofSender).Except(_repeated)];
                Require(arrived.SequenceEqual(ofSender.Intersect(arrived)), "a call has overtaken another");
            }
        }
        return stored.Length;

        int[][] Find(string what) => Array.ConvertAll(states, state => state.Select(item => item.Split(':'))
            .Where(item => item[0] == what).Select(item => int.Parse(item[1])).ToArray());
    }

    private void Require(bool holds, string violation) => Assert.True(holds, $"seed {_seed}: {violation}");

    private sealed class Silo
    {
        private readonly StagedCallRun _run;
        private readonly Activation?[] _activations = new Activation?[Grains];

        public Silo(StagedCallRun run, KvClient client)
        {
            _run = run;
            Rows = new StateRows(client, "app", () => Task.FromResult(true), new(client, run._runtime));
            Courier = new CallCourier(Rows.Records, (target, rows) =>
                IsDead ? new TaskCompletionSource<DeliveryAnswer>().Task : run.DeliverAsync(target, rows));
        }

        public StateRows Rows { get; }

        public CallCourier Courier { get; }

        public bool IsDead { get; set; }

        public Activation Find(int grain) => _activations[grain] is { IsRetired: false } active
            ? active
            : _activations[grain] = new Activation(_run, this, AddressOf(grain));
    }

    private sealed class Activation(StagedCallRun run, Silo silo, StateAddress address) : ICalledGrain
    {
        private readonly CallOutbox _outbox = new(silo.Courier, address);
        private readonly CallMarks _marks = new(silo.Rows.Records, address);
        private readonly List<StagedCall> _staged = [];
        private Task _queue = Task.CompletedTask;
        private string[]? _stored;
        private string[] _list = [];
        private RecordVersion _version;

        public bool IsRetired { get; private set; }

        public bool CanRunMore => !run.Happens(10);

        public Task TakeTurnAsync(Func<Activation, Task> work) => _queue = RunAfterAsync(_queue, work);

        public async Task SendAsync(StagedCall[] calls)
        {
            _list = [.. _list, .. calls.Select(call => $"sent:{BitConverter.ToInt32(call.Body.Request)}")];
            _staged.AddRange(calls);
            try
            {
                await CommitAsync(new WritePlan());
            }
            catch (Exception)
            {
                Retire();
                throw;
            }
        }

        public Task<DeliveryAnswer> ServeAsync(StagedCall[] calls) =>
            new CallDelivery(run._runtime, s_keys, _marks, this, calls).ExecuteAsync();

        public ValueTask<Func<Task>> ReadAsync(StagedCall staged) => run.Happens(20)
            ? throw new InvalidOperationException("This build lacks the method.")
            : new(() =>
            {
                _list = [.. _list, $"{staged.Body.Method}:{BitConverter.ToInt32(staged.Body.Request)}"];
                if (run.Happens(10)) throw new IOException();
                return run.Happens(4) ? throw new InvalidOperationException() : Task.CompletedTask;
            });

        public Task RunAsync(Func<Task> methods) => methods();

        public void Stage(StagedCall staged) => _staged.Add(staged);

        public async Task CommitAsync(WritePlan plan)
        {
            PlannedCalls? calls = _staged is [] ? null : await _outbox.PlanAsync(_staged, mayPileUp: true);
            plan.Add(calls?.Plan);
            if (_list == _stored)
            {
                plan.RequireVersion(address.RowKey, _version.Number, Reason.UnchangedState);
                if (await plan.CommitAsync(silo.Rows.Store, default) is not null) throw NewConflict();
            }
            else
            {
                byte[] value = Encoding.ASCII.GetBytes(string.Join(' ', _list));
                var change = new StateChange(value, StateFacts.None) { Also = plan };
                RecordWrite write = await silo.Rows.ChangeAsync(address, _version, change, default);
                _version = write.Applied ? write.Version : throw NewConflict();
            }
            _stored = _list;
            _staged.Clear();
            if (calls is not null) _outbox.NoteCommitted(calls);
        }

        public Task UndoAsync()
        {
            _list = _stored!;
            _staged.Clear();
            return Task.CompletedTask;
        }

        public void Retire() => IsRetired = true;

        public bool IsOutage(Exception failure) => failure is IOException;

        public bool IsUnsettled(Exception failure) => IsFault(failure);

        private static ConflictException NewConflict() => new("Another activation has written.");

        private async Task RunAfterAsync(Task earlier, Func<Activation, Task> work)
        {
            await Task.WhenAny(earlier);
            if (IsRetired) throw NewConflict();
            if (_stored is null)
            {
                StoredRecord? record = await silo.Rows.ReadAsync(address, default);
                _list = _stored = ListIn(record);
                _version = record?.Version ?? default;
            }
            await work(this);
        }
    }
}
