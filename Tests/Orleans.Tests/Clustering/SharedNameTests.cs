using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Seeds whose list is one DNS name, with a made-up DNS.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class SharedNameTests : IAsyncLifetime
{
    private readonly TestSeeds _seeds = new();
    private readonly int _port = ReservedPorts.Next();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _seeds.DisposeAsync();

    [Fact]
    public async Task Surplus_seeds_with_partial_answers_form_one_group_and_replace_a_seed_that_is_gone()
    {
        // No two seeds get the same answer, and each answer alone would be enough for a group.
        int[][] answers = [[1, 2, 3], [2, 3, 4], [3, 4, 5], [4, 5, 1], [5, 1, 2]];
        SeedGroup[] seeds = await Task.WhenAll(answers.Select(answer =>
            TestSeeds.StartAsync(_seeds.CreateBehindName(answer[0], _port, firstSilos: 3, () => answer))));
        await _seeds.Connect(seeds[0].Links).PutAsync("key", "one group");

        foreach (SeedGroup seed in seeds)
            Assert.Equal("one group", await _seeds.Connect(seed.Links).GetTextAsync("key"));
        SeedGroup[] founders = Array.FindAll(seeds, seed => seed.Founders is not null);
        Assert.Equal(3, founders.Length);

        SeedGroup staying = founders[0];
        await RaftTestCluster.WaitAsync("all have joined", () => staying.Links.Members.Count == 5);
        foreach (SeedGroup gone in founders[1..])
        {
            await gone.DisposeAsync();
            await RaftTestCluster.WaitAsync("a spare holds the table",
                () => staying.Links.Holders.Count == 3 && staying.ReplicaCount == 3
                    && !staying.HasReplicaOn($"s{Array.IndexOf(seeds, gone) + 1}"));
        }
        Assert.Equal("one group", await _seeds.Connect(staying.Links).GetTextAsync("key"));
    }

    [Theory]
    [InlineData(null, new[] { 1, 2 }, "set OrleansRaft:FirstSilos")]
    [InlineData(3, new[] { 1, 2 }, "2 silo(s) behind the name answer, and FirstSilos is 3")]
    [InlineData(2, new[] { 1, 2, 3 }, "127.0.0.3")]
    [InlineData(1, new int[0], "has no address yet")]
    public async Task No_group_forms_until_enough_seeds_and_all_behind_the_name_answer(
        int? firstSilos, int[] answer, string reason)
    {
        var log = new LoggedLines();
        using var waiting = new CancellationTokenSource();
        SeedGroup[] seeds = [.. new[] { 1, 2 }.Select(host =>
            _seeds.CreateBehindName(host, _port, firstSilos, () => answer, log.CreateLogger("seed")))];
        Task starting = Task.WhenAll(seeds.Select(seed => seed.StartAsync(waiting.Token)));

        await log.WaitForAsync(reason);

        await waiting.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
        Assert.Empty(Directory.GetFiles(_seeds.DirectoryOf("s1"), "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Empty_seeds_join_the_group_of_a_seed_that_the_name_does_not_show()
    {
        int[] seen = [1];
        SeedGroup old = await TestSeeds.StartAsync(_seeds.CreateBehindName(1, _port, firstSilos: 1, () => seen));
        await _seeds.Connect(old.Links).PutAsync("key", "old");
        int[] hidden = [];
        SeedGroup late = _seeds.CreateBehindName(2, _port, firstSilos: 1, () => hidden);
        Task starting = TestSeeds.StartAsync(late);

        seen = [1, 2];
        await RaftTestCluster.WaitAsync("the old seed has called", () => late.Links.KnowsGroup);
        hidden = [2];
        await starting;

        Assert.Equal("old", await _seeds.Connect(late.Links).GetTextAsync("key"));
    }

    [Fact]
    public async Task A_lone_seed_starts_again_although_nobody_answers_at_another_address_of_its_name()
    {
        SeedGroup first = await TestSeeds.StartAsync(_seeds.CreateBehindName(1, _port, firstSilos: 1, () => [1]));
        await _seeds.Connect(first.Links).PutAsync("key", "old");
        await first.DisposeAsync();

        SeedGroup again = await TestSeeds.StartAsync(_seeds.CreateBehindName(1, _port, firstSilos: null, () => [1, 2]));

        Assert.Equal("old", await _seeds.Connect(again.Links).GetTextAsync("key"));
    }

    [Theory]
    [InlineData(SocketError.TryAgain, true)]
    [InlineData(SocketError.HostNotFound, false)]
    public async Task Only_a_deleted_name_loses_its_links_and_a_seed_without_a_table_lets_no_silo_be_forgotten(
        SocketError failure, bool keepsLinks)
    {
        int asked = 0;
        var time = new VirtualTime();
        var names = new HostNames(_ =>
        {
            time.Advance(HostNames.MissingLimit);
            return Interlocked.Increment(ref asked) == 1
                ? [IPAddress.Parse("127.0.0.2")]
                : throw new SocketException((int)failure);
        }, time);
        SeedGroup seed = _seeds.CreateBehindName(1, _port, firstSilos: 2,
            () => Array.ConvertAll(names.Resolve("seeds"), address => (int)address.GetAddressBytes()[3]));
        using var waiting = new CancellationTokenSource();
        Task starting = seed.StartAsync(waiting.Token);

        await RaftTestCluster.WaitAsync("the name has failed to resolve", () => Volatile.Read(ref asked) > 3);

        Assert.Equal(keepsLinks, seed.Links.IsResolved);
        Assert.True(seed.HasReplicaOn("s2"));
        await waiting.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    [Fact]
    public async Task A_seed_keeps_its_promise_across_a_restart()
    {
        Directory.CreateDirectory(_seeds.DirectoryOf("s1"));
        await File.WriteAllLinesAsync(Path.Combine(_seeds.DirectoryOf("s1"), "founders"), ["gone~1", "gone~2"]);
        var log = new LoggedLines();
        using var waiting = new CancellationTokenSource();
        Task starting = _seeds.CreateBehindName(1, _port, firstSilos: 1, () => [1], log.CreateLogger("seed"))
            .StartAsync(waiting.Token);

        await log.WaitForAsync("first silos gone~1, gone~2");

        await waiting.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }
}
