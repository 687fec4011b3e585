using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how a client chooses the gateway for a group's batch, from its one table of gateways.</summary>
public sealed class GroupLeadersTests
{
    private readonly ServingGateways _gateways;
    private readonly GroupLeaders _leaders;
    private readonly List<string> _probed = [];
    private Func<long, string> _leadsTo = key => $"silo-{(-key % 3) + 1}";
    private bool _refusesProbes;

    public GroupLeadersTests()
    {
        _gateways = new ServingGateways(key =>
        {
            _probed.Add(_leadsTo(key));
            return Task.FromResult(_refusesProbes ? null : Reply(key, leader: null));
        });
        _leaders = new GroupLeaders(_gateways);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)] // A silo with a call filter is known only from the replies to batches.
    public async Task Calls_go_to_the_leaders_silo_once_a_reply_has_named_it(bool refusesProbes)
    {
        _refusesProbes = refusesProbes;
        await _gateways.RunCycleAsync();
        for (uint group = 1; group <= 3; group++)
        {
            for (int i = 0; i < 3; i++) Call(group, $"silo-{group}");
            await _gateways.RunCycleAsync();
            for (int i = 0; i < 10; i++) Assert.Equal($"silo-{group}", Call(group, $"silo-{group}"));
        }
    }

    [Fact]
    public async Task A_silo_that_gave_no_answer_for_one_group_is_avoided_for_all_groups_until_it_answers_again()
    {
        await _gateways.RunCycleAsync();
        for (uint group = 1; group <= 3; group++) Call(group, "silo-2");
        _leaders.NoteMissedReply(new(1), _leaders.Choose(new(1), out _)!);
        for (uint call = 0; call < 12; call++) Assert.NotEqual("silo-2", Call((call % 3) + 1, "silo-2"));
        await _gateways.RunCycleAsync();
        Assert.Equal("silo-2", Call(1, "silo-2"));
    }

    [Fact]
    public async Task A_silo_that_cannot_serve_a_group_is_asked_again_only_after_all_others()
    {
        await _gateways.RunCycleAsync();
        List<string> asked = [];
        for (int i = 0; i < 3; i++)
        {
            asked.Add(Call(1, leader: null));
            Call(2, leader: null);
            Call(3, leader: null);
        }
        Assert.Equal(["silo-1", "silo-2", "silo-3"], asked.Order());
    }

    [Fact]
    public async Task A_leaders_silo_that_is_missing_from_the_table_is_searched_for()
    {
        _leadsTo = key => $"silo-{(-key % 5) + 1}";
        await _gateways.RunCycleAsync();
        for (int cycle = 0; Call(1, "silo-1") != "silo-1"; cycle++)
        {
            Assert.InRange(cycle, 0, 5);
            await _gateways.RunCycleAsync();
        }
    }

    [Fact]
    public async Task A_key_that_has_moved_to_another_silo_is_noticed_from_the_reply_to_a_batch()
    {
        await _gateways.RunCycleAsync();
        Call(1, "silo-2");
        _leadsTo = _ => "silo-3";
        Call(1, "silo-2");
        Assert.NotEqual("silo-2", _leaders.Choose(new(1), out bool mayBundle)!.Silo);
        Assert.False(mayBundle);
    }

    [Theory]
    [InlineData("silo-1", true)]
    [InlineData("silo-9", false)]
    public async Task Bundles_go_only_to_the_leaders_silo(string leader, bool isBundled)
    {
        await _gateways.RunCycleAsync();
        Call(1, leader);
        Assert.Equal(isBundled, MayBundle());
    }

    [Fact]
    public async Task A_gateway_that_serves_batches_is_not_probed_until_it_misses_a_reply()
    {
        await _gateways.RunCycleAsync();
        for (int i = 0; i < 2; i++) Call(1, "silo-1");
        _probed.Clear();
        await _gateways.RunCycleAsync();
        Assert.Equal(["silo-2", "silo-3"], _probed.Order());
        Call(1, "silo-1");
        _leaders.NoteMissedReply(new(1), _leaders.Choose(new(1), out _)!);
        await _gateways.RunCycleAsync();
        Assert.Contains("silo-1", _probed);
    }

    private bool MayBundle() => _leaders.Choose(new(1), out bool mayBundle) is not null && mayBundle;

    private GroupReplyMessage? Reply(long key, string? leader) =>
        new(0, [], leader, _leadsTo(key), LeaderSilo: leader);

    private string Call(uint group, string? leader)
    {
        ServingGateways.Gateway gateway = _leaders.Choose(new GroupId(group), out _)!;
        _leaders.NoteReply(new GroupId(group), gateway, Reply(gateway.Key, leader)!);
        return _leadsTo(gateway.Key);
    }
}
