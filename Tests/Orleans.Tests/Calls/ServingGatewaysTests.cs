using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs <see cref="ServingGateways"/> against a model of Orleans' client, whose gateways fail and return.</summary>
public sealed class ServingGatewaysTests
{
    private const int Runs = 200, Faults = 20;

    /// <summary>Enough for the longest pause of the search, several times.</summary>
    private const int CyclesToSettle = 60;

    private enum Health { Serves, Killed, Silent, CutOff }

    [Fact]
    public async Task Calls_leave_a_failed_gateway_in_time_none_is_given_up_needlessly_and_all_gateways_are_used()
    {
        for (int seed = Effort.Seed; seed < Effort.Seed + Runs; seed++)
            Assert.True(await new Model(seed, hasBug: false).RunAsync() is var problem && problem is null, $"seed {seed}: {problem}");
    }

    [Fact]
    public async Task Detects_a_call_that_waits_for_a_killed_gateway_because_its_key_has_taken_another()
    {
        string?[] problems = await Task.WhenAll(Enumerable.Range(1, 10).Select(seed => new Model(seed, hasBug: true).RunAsync()));
        Assert.Contains(problems, problem => problem?.Contains("still waits", StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task If_a_filter_refuses_the_probes_the_end_of_any_connection_gives_up_the_calls()
    {
        var gateways = new ServingGateways(_ => Task.FromResult<GroupReplyMessage?>(null));
        await gateways.RunCycleAsync();
        ServingGateways.Gateway taken = gateways.Choose()!;
        for (int cycle = 0; cycle < CyclesToSettle; cycle++) await gateways.RunCycleAsync();
        Assert.False(taken.Loss.IsCancellationRequested);
        gateways.NoteConnectionEnded();
        for (int cycle = 0; cycle < ServingGateways.GraceCycles; cycle++) await gateways.RunCycleAsync();
        Assert.True(taken.Loss.IsCancellationRequested);
        Assert.False(gateways.Choose()!.Loss.IsCancellationRequested);
    }

    [Fact]
    public async Task The_calls_of_a_silent_gateway_wait_while_no_other_serves_and_its_connection_is_open()
    {
        bool answers = true;
        var gateways = new ServingGateways(_ => answers
            ? Task.FromResult<GroupReplyMessage?>(new(0, [], null, "only"))
            : Task.FromException<GroupReplyMessage?>(new TimeoutException()));
        await gateways.RunCycleAsync();
        ServingGateways.Gateway taken = gateways.Choose()!;
        answers = false;
        for (int cycle = 0; cycle < CyclesToSettle; cycle++) await gateways.RunCycleAsync();
        Assert.False(taken.Loss.IsCancellationRequested);
        gateways.NoteConnectionEnded();
        await gateways.RunCycleAsync();
        Assert.True(taken.Loss.IsCancellationRequested);
    }

    [Fact]
    public async Task The_last_silo_is_found_again_after_its_key_has_moved_to_a_silent_gateway()
    {
        long? moved = null;
        var gateways = new ServingGateways(key => key == moved
            ? Task.FromException<GroupReplyMessage?>(new TimeoutException())
            : Task.FromResult<GroupReplyMessage?>(new(0, [], null, "last") { IsCutOff = true }));
        await gateways.RunCycleAsync();
        moved = gateways.Choose()!.Key;
        for (int cycle = 0; cycle <= ServingGateways.SilentCycles; cycle++) await gateways.RunCycleAsync();
        Assert.NotEqual(moved, gateways.Choose()!.Key);
    }

    private sealed class Model
    {
        private readonly Random _random;
        private readonly Health[] _silos;
        private readonly Dictionary<long, int> _bound = [];
        private readonly ServingGateways _gateways;
        private int _turn;

        public Model(int seed, bool hasBug)
        {
            _random = new Random(seed);
            _silos = new Health[_random.Next(2, 8)];
            _gateways = new ServingGateways(ProbeAsync) { IgnoresChangedSilos = hasBug };
        }

        /// <returns>The first broken rule; null if there is none.</returns>
        public async Task<string?> RunAsync()
        {
            for (int fault = 0; fault < Faults; fault++)
            {
                if (_random.Next(4) == 0) _gateways.Forget();
                await RunCyclesAsync(CyclesToSettle);
                (ServingGateways.Gateway Gateway, int Silo)[] calls = Call();
                if (calls.DistinctBy(call => call.Silo).Count() < _silos.Length) return "a gateway gets no calls";
                (int victim, var health) = (_random.Next(_silos.Length), (Health)_random.Next(1, 4));
                _silos[victim] = health;
                if (health == Health.Killed)
                    foreach ((long key, _) in _bound.Where(key => key.Value == victim).ToArray()) _bound.Remove(key);
                await RunCyclesAsync(ServingGateways.SilentCycles);
                if (Call().Any(call => call.Silo == victim)) return $"new calls take a gateway that is {health}";
                await RunCyclesAsync(ServingGateways.LostCycles);
                foreach ((ServingGateways.Gateway gateway, int silo) in calls)
                {
                    bool isLost = silo == victim && health != Health.CutOff;
                    if (gateway.Loss.IsCancellationRequested != isLost)
                        return isLost ? $"a call still waits for a gateway that is {health}" : "a call was given up needlessly";
                }
                _silos[victim] = Health.Serves;
            }
            return null;
        }

        private (ServingGateways.Gateway Gateway, int Silo)[] Call() =>
            [.. Enumerable.Range(0, 2 * _silos.Length).Select(_ => _gateways.Choose()!).Select(gateway => (gateway, SiloOf(gateway.Key)))];

        private async Task RunCyclesAsync(int cycles)
        {
            for (int cycle = 0; cycle < cycles; cycle++) await _gateways.RunCycleAsync();
        }

        /// <summary>As Orleans does: a key without a connection takes the next gateway that accepts one.</summary>
        private int SiloOf(long key)
        {
            while (!_bound.ContainsKey(key))
                if (_silos[_turn = (_turn + 1) % _silos.Length] != Health.Killed) _bound[key] = _turn;
            return _bound[key];
        }

        private Task<GroupReplyMessage?> ProbeAsync(long key) => SiloOf(key) is var silo && _silos[silo] == Health.Silent
            ? Task.FromException<GroupReplyMessage?>(new TimeoutException())
            : Task.FromResult<GroupReplyMessage?>(new(0, [], null, $"silo-{silo}")
            {
                IsCutOff = _silos[silo] == Health.CutOff,
                Silos = _silos.Count(health => health != Health.Killed),
            });
    }
}
