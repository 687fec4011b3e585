using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(RecordingCluster))]
public sealed class CountTests(RecordingCluster cluster)
{
    private readonly string _league = ProviderCluster.NewName();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_index_counts_values_starts_of_tuples_and_ranges(bool onClient)
    {
        await AddAsync(-1, 3, 3, 5, 8);
        IStateIndex<Score> index = cluster.States(onClient).Index<Score>("points");
        Assert.Equal<IEnumerable<long>>([5, 2, 0, 3, 0], await Task.WhenAll(index.CountAsync(_league), index.CountAsync((_league, 3)),
            index.CountAsync((_league, 4)), index.CountRangeAsync((_league, 3), (_league, 8)), index.CountRangeAsync((_league, 8), (_league, 8))));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => index.CountRangeAsync((_league, 8), (_league, 3)));
        await Assert.ThrowsAnyAsync<ArgumentException>(async () => await index.ReverseRangeAsync((_league, 8), (_league, 3), 1).ToListAsync());
        Assert.Equal(await index.RangeAsync(null, null).CountAsync(), await index.CountRangeAsync(null, null));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reverse_range_gives_the_highest_first_and_resumes_after_a_place(bool onClient)
    {
        await AddAsync(3, 8, -1, 5, 3, 9);
        IStateIndex<Score> index = cluster.States(onClient).Index<Score>("points");
        List<StoredState<Score>> top = await ReadAsync(limit: 3, after: null), rest = await ReadAsync(limit: 100, top[^1].Place);
        Assert.Equal([8, 5, 3], top.Select(found => found.State.Points));
        Assert.Equal([3, -1], rest.Select(found => found.State.Points));
        Assert.NotEqual(top[^1].Id, rest[0].Id);
        await Assert.ThrowsAnyAsync<ArgumentException>(async () => await ReadAsync(limit: 0, after: null));

        ValueTask<List<StoredState<Score>>> ReadAsync(int limit, string? after) =>
            index.ReverseRangeAsync(_league, (_league, 9), limit, after).ToListAsync();
    }

    [Fact]
    public async Task A_state_with_several_values_counts_as_often_as_a_range_finds_it()
    {
        await (await cluster.NewGrainAsync()).PutAsync("score", new Score(_league, 1, [_league + "a", _league + "c"]));
        await (await cluster.NewGrainAsync()).PutAsync("score", new Score(_league, 2, [_league + "a", _league + "b"]));
        IStateIndex<Score> index = cluster.States().Index<Score>("badge");
        Assert.Equal(2, await index.CountAsync(_league + "a"));
        List<GrainId> forward = await index.RangeAsync(_league, _league + "z").Select(found => found.Id).ToListAsync();
        Assert.Equal(forward.Count, await index.CountRangeAsync(_league, _league + "z"));
        List<StoredState<Score>> reverse = await index.ReverseRangeAsync(_league, _league + "z", 10).ToListAsync();
        Assert.Equal(forward.Count, reverse.Count);
        Assert.Equal([1, 2], reverse.Take(2).Select(found => found.State.Points));
    }

    [Fact]
    public async Task A_unique_index_counts_and_gives_its_highest_values()
    {
        foreach (char letter in "bca") await (await cluster.NewGrainAsync()).PutAsync("a", new NameClaim { Name = _league + letter });
        IStateIndex<NameClaim> index = cluster.States().Index<NameClaim>("name");
        Assert.Equal((1, 3), (await index.CountAsync(_league + "a"), await index.CountRangeAsync(_league, _league + "z")));
        Assert.Equal(['c', 'b'], await index.ReverseRangeAsync(_league, _league + "z", 2).Select(found => found.State.Name![^1]).ToListAsync());
    }

    [Fact]
    public async Task The_writes_of_a_silo_without_the_index_are_counted_and_ranked()
    {
        await AddAsync(5);
        IPurchaseGrain lean = await cluster.NewGrainAsync(SiloBuild.Lean);
        IStateIndex<Score> index = cluster.States().Index<Score>("points");
        await lean.PutAsync("score", new Score(_league, 1));
        Assert.Equal(2, await index.CountAsync(_league));
        await lean.PutAsync("score", new Score(_league, 7));
        Assert.Equal([7, 5], await index.ReverseRangeAsync(_league, (_league, 99), 5).Select(found => found.State.Points).ToListAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_value_of_another_type_is_refused(bool onClient)
    {
        await AddAsync(1);
        IStateIndex<Score> index = cluster.States(onClient).Index<Score>("points");
        await Assert.ThrowsAnyAsync<ArgumentException>(() => index.CountAsync(7));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => index.CountRangeAsync(7, 9));
        await Assert.ThrowsAnyAsync<ArgumentException>(async () => await index.ReverseRangeAsync(7, 9, 1).ToListAsync());
    }

    private async Task AddAsync(params int[] points)
    {
        foreach (int one in points) await (await cluster.NewGrainAsync()).PutAsync("score", new Score(_league, one));
    }
}
