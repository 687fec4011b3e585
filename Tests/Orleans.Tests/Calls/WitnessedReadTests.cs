using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// How a client confirms reads by witnesses. Key 0 leads to silo a, key 1 to b, and so on. Replica n is on the silo of
/// key n - 1, and leads group n.
/// </summary>
public sealed class WitnessedReadTests : IWitnessCalls
{
    private readonly DeterministicScheduler _scheduler = new();
    private readonly VirtualTime _time = new();
    private readonly ServingGateways _gateways;
    private readonly GroupLeaders _leaders;
    private readonly OrleansRaftClientOptions _options = new();
    private readonly WitnessPlanner _planner;
    private readonly List<(int Key, uint[] Groups, TaskCompletionSource<WitnessReplyMessage?> Reply)> _calls = [];
    private readonly List<uint> _sentAlone = [];
    private readonly List<uint> _collected = [];
    private readonly List<uint> _sentPlainly = [];

    public WitnessedReadTests()
    {
        _planner = new WitnessPlanner(this, _options, _time);
        // The table's keys run from -1 down.
        _gateways = new ServingGateways(key => Task.FromResult<GroupReplyMessage?>(ReplyOf((int)(-1 - key) % 5)));
        for (int round = 0; round < 5; round++) Assert.True(_gateways.RunCycleAsync().IsCompleted);
        _leaders = new GroupLeaders(_gateways);
        for (int key = 0; key < 5; key++)
            _leaders.NoteReply(new(GroupOf(key)), _gateways.Choose(SiloOf(key))!, ReplyOf(key));
        Place("abc", "abc", "abc");
    }

    [Fact]
    public void Each_silo_is_asked_about_the_groups_that_the_other_silos_read()
    {
        Send(Read(0), Read(1), Read(2), new WaitingBatch(new(1), new(RequestKind.Write, default)));
        Assert.Equal([[2, 3], [1, 3], [1, 2]], _calls.Select(call => call.Groups));
        Assert.Equal([1u], _sentPlainly);
    }

    [Theory]
    [InlineData("abc", "bde")]
    [InlineData("abc", "abcde")]
    [InlineData("abc")] // The second group is unknown.
    public void Reads_are_sent_as_usual_unless_they_reach_a_majority_of_every_group(params string[] groups)
    {
        Place(groups);
        Send(Read(0), Read(1));
        Assert.Equal([1u, 2u], _sentPlainly);
    }

    [Fact]
    public void Reads_are_sent_as_usual_to_one_silo_and_to_older_silos()
    {
        Send(Read(0));
        _gateways.Choose(SiloOf(1))!.Reply = ReplyOf(1) with { IsWitness = false };
        Send(Read(0), Read(1));
        Assert.Equal([1u, 1u, 2u], _sentPlainly);
    }

    [Fact]
    public void Reads_are_sent_as_usual_if_witnessed_reads_are_switched_off()
    {
        _options.WitnessedReads = false;
        Send(Read(0), Read(1), Read(2));
        Assert.Empty(_calls);
        Assert.Equal([1u, 2u, 3u], _sentPlainly);
    }

    [Fact]
    public void Answers_are_delivered_as_soon_as_one_witness_confirms_them()
    {
        Task<GroupReply>[] reads = Send(Read(0), Read(1), Read(2));
        Answer(0, Following(0, leader: 1));
        Assert.False(reads[0].IsCompleted);
        Answer(1, Following(1, leader: 0));
        Assert.Equal([true, true, false], reads.Select(read => read.IsCompletedSuccessfully));
        Assert.Empty(_sentAlone);
    }

    [Fact]
    public void A_read_is_sent_again_at_once_if_no_witness_confirms_it()
    {
        Task<GroupReply>[] reads = Send(Read(0), Read(1));
        Answer(0, Following(0, leader: 1));
        Answer(1, Following(1, leader: 0) with { Term = 8 }, Following(1, leader: 0) with { Group = 3 });
        Assert.Equal([false, true], reads.Select(read => read.IsCompleted));
        Assert.Equal([1u], _sentAlone);
    }

    [Fact]
    public void Witnesses_do_not_confirm_later_reads()
    {
        Send(Read(0), Read(1));
        Answer(0, Following(0, leader: 1));
        Answer(1, Following(1, leader: 0));
        _calls.Clear();
        Task<GroupReply>[] later = Send(Read(0), Read(1));
        Answer(0);
        Answer(1);
        Assert.DoesNotContain(later, read => read.IsCompleted);
    }

    [Theory]
    [InlineData(0, 4)]
    [InlineData(10, 20)]
    [InlineData(100, 50)]
    public void Answers_wait_only_briefly_for_a_slow_witness(int tookMilliseconds, int waitMilliseconds)
    {
        Send(Read(0), Read(1));
        Advance(tookMilliseconds);
        Answer(0);
        Advance(waitMilliseconds - 1);
        Assert.Empty(_sentAlone);
        Advance(1);
        Assert.Equal([1u], _sentAlone);
    }

    [Fact]
    public void A_missing_answer_is_collected_and_an_answer_without_a_claim_needs_no_witness()
    {
        Task<GroupReply>[] reads = Send(Read(0), Read(1), Read(2));
        Reply(0, new WitnessReplyMessage([null], Guid.NewGuid(), [null], []));
        Reply(1, new WitnessReplyMessage([[1]], Guid.Empty, [null], []));
        Assert.Equal([false, true, false], reads.Select(read => read.IsCompletedSuccessfully));
        Assert.Equal([1u], _collected);
    }

    [Fact]
    public void A_call_that_throws_fails_its_own_batches_and_keeps_no_other_waiting()
    {
        Task<GroupReply>[] reads = Send(Read(0), Read(1));
        Answer(0);
        Run(() => _calls[1].Reply.SetException(new InvalidOperationException("not connected")));
        Assert.Equal("not connected", reads[1].Exception?.InnerException?.Message);
        Assert.Equal([1u], _sentAlone);
    }

    [Fact]
    public void A_call_that_fails_confirms_nothing_and_its_batches_are_not_sent_again()
    {
        Task<GroupReply>[] reads = Send(Read(0), Read(1));
        Answer(0);
        Run(() => _calls[1].Reply.SetResult(null));
        // The real IWitnessCalls gives a failed call's batches their replies, so nothing else may.
        Assert.DoesNotContain(reads, read => read.IsCompleted);
        Assert.Equal([1u], _sentAlone);
        Assert.Empty(_collected);
    }

    [Fact]
    public void After_an_unconfirmed_read_some_departures_do_without_witnesses()
    {
        Send(Read(0), Read(1));
        Answer(0);
        Answer(1);
        _calls.Clear();
        for (int i = 0; i < WitnessPlanner.PausedDepartures; i++) Send(Read(0), Read(1));
        Assert.Empty(_calls);
        Send(Read(0), Read(1));
        Assert.Equal(2, _calls.Count);
    }

    Task IWitnessCalls.CollectLateAsync(IReadOnlyList<WaitingBatch> bundle, byte[]?[] answers, Guid ticket)
    {
        _collected.AddRange(bundle.Where((_, i) => answers[i] is null).Select(batch => batch.Group.Value));
        return Task.CompletedTask;
    }

    Task<WitnessReplyMessage?> IWitnessCalls.ReadAndTestifyAsync(IReadOnlyList<WaitingBatch> bundle, uint[] askedAbout)
    {
        _calls.Add((bundle[0].Gateway.Silo![0] - 'a', askedAbout, new()));
        return _calls[^1].Reply.Task;
    }

    Task IWitnessCalls.SendAloneAsync(WaitingBatch batch)
    {
        _sentAlone.Add(batch.Group.Value);
        return Task.CompletedTask;
    }

    private static uint GroupOf(int key) => (uint)key + 1;

    private static string SiloOf(int key) => $"{(char)('a' + key)}";

    private static WaitingBatch Read(int key) => new(new(GroupOf(key)), new(RequestKind.LinearizableRead, default));

    private static GroupReplyMessage ReplyOf(int key) =>
        new(0, [], null, SiloOf(key), LeaderSilo: SiloOf(key)) { TakesBundles = true, IsWitness = true, Silos = 5 };

    private static WitnessMessage Following(int key, int leader) =>
        new(GroupOf(leader), Replica: GroupOf(key), Term: 7, Leader: GroupOf(leader));

    /// <param name="groups">The silos of each group's voters.</param>
    private void Place(params string[] groups) => _planner.Learn(new RangeMap([.. groups.Select((silos, i) =>
        new GroupDescriptor(new(GroupOf(i)), i == 0 ? [] : [(byte)i], i == groups.Length - 1 ? [] : [(byte)(i + 1)],
            1, 1, [.. silos.Select(silo => new ReplicaPlacement(new(GroupOf(silo - 'a')), new($"{silo}")))]))]));

    private Task<GroupReply>[] Send(params WaitingBatch[] batches)
    {
        _scheduler.Start(() => new RoundSender(_leaders, _planner, SendPlainlyAsync).SendAsync(batches));
        _scheduler.RunUntilIdle();
        return Array.ConvertAll(batches, batch => batch.Task);
    }

    private Task SendPlainlyAsync(IReadOnlyList<WaitingBatch> bundle)
    {
        _sentPlainly.AddRange(bundle.Select(batch => batch.Group.Value));
        return Task.CompletedTask;
    }

    private void Answer(int key, params WitnessMessage[] witnesses) =>
        Reply(key, new WitnessReplyMessage([[1]], Guid.Empty, [new(7, GroupOf(key), [1, 2, 3])], witnesses));

    private void Reply(int key, WitnessReplyMessage reply) =>
        Run(() => _calls.Single(call => call.Key == key).Reply.SetResult(reply));

    private void Advance(int milliseconds) => Run(() => _time.Advance(TimeSpan.FromMilliseconds(milliseconds)));

    private void Run(Action action)
    {
        action();
        _scheduler.RunUntilIdle();
    }
}
