using System.Net;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runs the rules of the last save in a model, where stops overlap, silos are killed, and requests come late.</summary>
public sealed class LastSaveModelTests
{
    public enum Bug { None, IgnoresOtherStops, CountsKilledSilos, ActivatesDuringThePause }

    [Fact]
    public void No_clean_stop_ends_the_majority_before_the_others_have_saved() => Assert.True(Run(Bug.None) > 100);

    [Theory]
    [InlineData(Bug.IgnoresOtherStops)]
    [InlineData(Bug.CountsKilledSilos)]
    [InlineData(Bug.ActivatesDuringThePause)]
    public void The_model_finds_a_bug(Bug bug) =>
        Assert.Contains("has not saved", Assert.ThrowsAny<Exception>(() => Run(bug)).Message);

    [Theory]
    [InlineData(0, 1, false)]
    [InlineData(5, 6, false)]
    [InlineData(int.MaxValue, 10, true)]
    public async Task A_silent_silo_counts_as_killed_only_after_the_timeout(int silentRounds, int rounds, bool endsMajority)
    {
        NodeName[] nodes = [new("a"), new("b"), new("c")];
        var group = new GroupDescriptor(new GroupId(1), [], [], 1, 1, [.. nodes.Select(node => new ReplicaPlacement(default, node))]);
        int round = 1;
        StopImpact impact = await StopSurvey.TakeAsync(nodes[0], [group], node => Task.FromResult(node == nodes[1] || round > silentRounds),
            isLeaving: _ => false, () => Task.FromResult(round < 10 && ++round > 0));
        Assert.Equal((rounds, endsMajority), (round, impact.EndsMajority));
    }

    [Theory]
    [InlineData(0, 12)]
    [InlineData(8, 7)]
    [InlineData(15, 4)]
    public void The_last_save_gets_what_is_left_of_the_stop(int usedSeconds, int leftSeconds) =>
        Assert.Equal(leftSeconds, LastSave.TimeLeft(new(), TimeSpan.FromSeconds(usedSeconds)).TotalSeconds);

    [Fact]
    public async Task A_cancelled_request_for_a_pause_counts_as_a_failure()
    {
        int calls = 0;
        Assert.NotNull(await LastSave.AskUntilGoneAsync(
            () => ++calls > 2 ? Task.FromResult(true) : Task.FromCanceled<bool>(new(canceled: true)), default));
    }

    /// <returns>How many stops have ended a majority.</returns>
    private static int Run(Bug bug) => Enumerable.Range(0, 300).Sum(seed => new Cluster(seed, bug).Run());

    private enum Phase { Up, Announced, Asked, Down, Killed }

    private sealed class Silo(int number, int generation)
    {
        public NodeName Name { get; } = new($"silo-{number}");

        public SiloAddress Address { get; } = SiloAddress.New(IPAddress.Loopback, number + 1, generation);

        public GrainPauses Pauses { get; } = new();

        public Phase Phase { get; set; }

        public bool HasChanges { get; set; }

        public bool HadMajority { get; set; }

        /// <summary>The silos that were up when this one decided, unless an unclean end has come between.</summary>
        public Silo[] Owed { get; set; } = [];
    }

    private sealed class Cluster
    {
        private static readonly TimeSpan StopWithin = TimeSpan.FromSeconds(15);

        private readonly List<(Silo From, Silo To)> _late = [];
        private readonly Random _random;
        private readonly Silo[] _silos;
        private readonly GroupDescriptor[] _groups;
        private readonly (int Seed, Bug Bug) _run;
        private TimeSpan _now;
        private int _ends, _generation;

        public Cluster(int seed, Bug bug)
        {
            (_random, _run) = (new Random(seed), (seed, bug));
            _silos = [.. Enumerable.Range(0, _random.Next(2, 8)).Select(number => new Silo(number, ++_generation))];
            int replicas = 1 + (2 * _random.Next(3));
            _groups = [.. Enumerable.Range(1, _random.Next(1, 9)).Select(group => new GroupDescriptor(new GroupId((uint)group), [], [], 1, 1,
                [.. _silos.OrderBy(_ => _random.Next()).Take(replicas).Select(silo => new ReplicaPlacement(default, silo.Name))]))];
        }

        private IEnumerable<Silo> Running => _silos.Where(silo => silo.Phase < Phase.Down);

        public int Run()
        {
            for (int step = 0; step < 150; step++, _now += TimeSpan.FromMilliseconds(20))
            {
                int number = _random.Next(_silos.Length);
                Step(_silos[number], number);
                if (_late is [] || _random.Next(4) > 0) continue;
                (Silo from, Silo to) = _late[_random.Next(_late.Count)];
                bool wasPaused = to.Pauses.IsPaused(_now);
                Assert.False(to.Pauses.Note(from.Address, StopWithin, _now) || to.Pauses.IsPaused(_now) != wasPaused);
            }
            Assert.DoesNotContain(_silos, silo => silo.Pauses.IsPaused(_now + StopWithin));
            return _ends;
        }

        private void Step(Silo silo, int number)
        {
            int dice = _random.Next(30);
            if (silo.Phase >= Phase.Down) Restart(number, dice);
            else if (dice == 0) Kill(silo);
            else if (silo.Phase == Phase.Announced) Ask(silo);
            else if (silo.Phase == Phase.Asked) Close();
            else if (dice < 8) silo.Phase = Phase.Announced;
            else if (Serves() && (!silo.Pauses.IsPaused(_now) || _run.Bug == Bug.ActivatesDuringThePause)) silo.HasChanges = true;
        }

        private void Restart(int number, int dice)
        {
            if (dice >= 10) return;
            _silos[number] = new Silo(number, ++_generation);
            // A stop that has found no majority owes nothing if one returns in its last moment.
            foreach (Silo other in _silos.Where(other => !other.HadMajority)) other.Owed = [];
        }

        private void Kill(Silo silo)
        {
            silo.Phase = Phase.Killed;
            foreach (Silo other in _silos) other.Owed = [];
        }

        private void Ask(Silo silo)
        {
            HashSet<NodeName> Others(Func<Silo, bool> counts) => [.. _silos.Where(other => other != silo
                && (counts(other) || (other.Phase == Phase.Killed && _run.Bug == Bug.CountsKilledSilos))).Select(other => other.Name)];
            HashSet<NodeName> up = Others(other => other.Phase < Phase.Down);
            var impact = new StopImpact(silo.Name, _groups, up, _run.Bug == Bug.IgnoresOtherStops ? up : Others(other => other.Phase == Phase.Up));
            (silo.Phase, silo.Owed) = (Phase.Asked, [.. Running.Where(other => other.Phase == Phase.Up)]);
            silo.HadMajority = Serves();
            if (!impact.EndsMajority) return;
            Assert.True(Serves(), $"seed {_run.Seed}: grains are deactivated although they cannot save");
            Assert.False(Serves(other => other.Phase == Phase.Up), $"seed {_run.Seed}: grains are deactivated without need");
            foreach (Silo other in Running.Where(other => other != silo))
            {
                if (other.Pauses.Note(silo.Address, StopWithin, _now)) other.HasChanges = false;
                _late.Add((silo, other));
            }
        }

        /// <summary>A silo waits for the others that have announced their stop.</summary>
        private void Close()
        {
            if (Running.Any(other => other.Phase == Phase.Announced)) return;
            // Silos that close together are one step, because each may have left the asking to the next.
            Silo[] closing = [.. Running.Where(other => other.Phase == Phase.Asked)];
            bool served = Serves();
            foreach (Silo other in closing) other.Phase = Phase.Down;
            if (served && !Serves() && closing.All(other => other.Owed is not []))
            {
                _ends++;
                Assert.False(Running.Any(other => other.HasChanges && closing.All(one => one.Owed.Contains(other))),
                    $"seed {_run.Seed}: a silo has not saved");
            }
            foreach ((Silo from, Silo to) in _late.Where(request => closing.Contains(request.From)))
                to.Pauses.Note(from.Address, TimeSpan.Zero, _now);
        }

        private bool Serves(Func<Silo, bool>? counts = null) => 2 * _groups.Count(group => 2 * Running.Where(counts ?? (_ => true))
            .Count(silo => group.Replicas.Any(place => place.Node == silo.Name)) > group.Replicas.Count) >= _groups.Length;
    }
}
