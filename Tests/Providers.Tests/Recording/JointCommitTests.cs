using Orleans.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(RecordingCluster))]
public sealed class JointCommitTests(RecordingCluster cluster)
{
    [Fact]
    public async Task One_commit_stores_two_states_an_event_and_a_reminder()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        Recorder<int> events = await SubscribeAsync(grain);
        await grain.DoAsync(async own =>
        {
            own.StageEvent(StreamOf(own), 1, own.Order);
            own.StageEvent(StreamOf(own), 2, own.Audit);
            own.StageDistant("pay");
            Assert.Equal((null, null, ""), await own.ReadStoredAsync());
            await own.WriteBothAsync("placed");
            Assert.Equal((await own.OpenAsync<Remark>("audit")).Etag, own.Audit.Etag);
            Assert.True(own.Order.RecordExists && own.Audit.RecordExists);
        });
        Assert.Equal(("placed", "placed", "pay"), await grain.ReadStoredAsync());
        Assert.Equal([1, 2], (await events.NextAsync(2)).Order());
    }

    [Theory]
    [InlineData("order")]
    [InlineData("audit")]
    public async Task A_conflict_names_its_state_changes_no_ETag_and_stores_nothing(string state)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        Recorder<int> events = await SubscribeAsync(grain);
        await grain.DoAsync(own => own.WriteBothAsync("old"));
        await (state == "order" ? grain.PutAsync(state, new Purchase("old")) : grain.PutAsync(state, new Remark("old")));
        await grain.DoAsync(async own =>
        {
            (string?, string?) etags = (own.Order.Etag, own.Audit.Etag);
            own.StageEvent(StreamOf(own), 1, own.Order);
            own.StageDistant("pay");
            Assert.Contains($"'{state}'", (await Assert.ThrowsAsync<InconsistentStateException>(() => own.WriteBothAsync("new"))).Message);
            Assert.Equal(etags, (own.Order.Etag, own.Audit.Etag));
            Assert.Equal(("old", "old", ""), await own.ReadStoredAsync());

            await Task.WhenAll(own.Order.ReadStateAsync(), own.Audit.ReadStateAsync());
            own.StageEvent(StreamOf(own), 2, own.Order);
            await own.WriteBothAsync("last");
        });
        Assert.Equal(("last", "last", ""), await grain.ReadStoredAsync());
        Assert.Equal([2], await events.NextAsync(1));
    }

    [Fact]
    public async Task A_state_of_another_provider_is_refused_before_anything_is_written() => await (await cluster.NewGrainAsync()).DoAsync(async own =>
    {
        IStorage<Remark> foreign = await own.OpenAsync<Remark>("foreign", RecordingCluster.Foreign);
        (own.Order.State, foreign.State) = (new("a"), new("a"));
        Assert.Contains("'foreign'", (await Assert.ThrowsAsync<InvalidOperationException>(() => own.WriteStatesAsync(own.Order, foreign))).Message);
        Assert.Equal((null, null, ""), await own.ReadStoredAsync());
        Assert.False((await own.OpenAsync<Remark>("foreign", RecordingCluster.Foreign)).RecordExists);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(1_200_000)]
    public async Task States_of_any_size_in_two_storages_are_stored_together_or_not_at_all(int length) =>
        await (await cluster.NewGrainAsync()).DoAsync(async own =>
        {
            IStorage<Remark> other = await OpenAsync(), stale = await OpenAsync();
            foreach (char letter in "ab")
            {
                own.Audit.State = other.State = new(new(letter, length));
                await own.WriteStatesAsync(own.Audit, other);
            }
            own.Audit.State = stale.State = new(new('c', length));
            await Assert.ThrowsAsync<InconsistentStateException>(() => own.WriteStatesAsync(own.Audit, stale));
            Assert.Equal((other.State.Text, other.State.Text), ((await own.ReadStoredAsync()).Audit, (await OpenAsync()).State.Text));

            Task<IStorage<Remark>> OpenAsync() => own.OpenAsync<Remark>("audit", RecordingCluster.Second);
        });

    [Fact]
    public async Task A_taken_unique_value_refuses_the_whole_commit_also_if_its_own_states_share_it()
    {
        (string taken, string free) = (ProviderCluster.NewName(), ProviderCluster.NewName());
        await (await cluster.NewGrainAsync()).PutAsync("a", new NameClaim { Name = taken });
        await (await cluster.NewGrainAsync()).DoAsync(async own =>
        {
            IStorage<NameClaim> a = await own.OpenAsync<NameClaim>("a"), b = await own.OpenAsync<NameClaim>("b");
            own.Audit.State = new("claimed");
            foreach (string second in new[] { taken, free })
            {
                (a.State.Name, b.State.Name) = (free, second);
                Assert.Equal("name", (await Assert.ThrowsAsync<UniqueIndexException>(() => own.WriteStatesAsync(own.Audit, a, b))).IndexName);
                Assert.Null((await own.ReadStoredAsync()).Audit);
                Assert.False((await own.OpenAsync<NameClaim>("a")).RecordExists);
            }
            b.State.Name = null;
            await own.WriteStatesAsync(own.Audit, a, b);
            Assert.Equal(own.GetGrainId(), (await cluster.States().Index<NameClaim>("name").FindAsync(free))!.Id);
        });
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task What_is_staged_with_one_state_shares_the_fate_of_a_value_that_another_was_refused(
        bool givesUp, bool writesBoth)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(), rival = await cluster.NewGrainAsync();
        Recorder<int> events = await SubscribeAsync(grain);
        IStorage<NameClaim> claim = await grain.GetAsync(own => own.OpenAsync<NameClaim>("a"));
        await rival.PutAsync("a", new NameClaim { Name = rival.GetPrimaryKeyString() });
        await grain.DoAsync(own =>
        {
            claim.State.Name = rival.GetPrimaryKeyString();
            own.StageEvent(StreamOf(own), 1, own.Audit);
            own.StageDistant("pay");
            return Assert.ThrowsAsync<UniqueIndexException>(() => own.WriteStatesAsync(claim, own.Audit));
        });
        await rival.PutAsync("a", new NameClaim());

        await grain.DoAsync(own =>
        {
            (claim.State.Name, claim.State.Count) = (givesUp ? null : claim.State.Name, 1);
            own.StageEvent(StreamOf(own), 2, own.Audit);
            return writesBoth ? own.WriteStatesAsync(claim, own.Audit) : own.Audit.WriteStateAsync();
        });

        Assert.Equal(givesUp ? [2] : [1, 2], await events.UntilAsync(2));
        Assert.Equal(givesUp ? "" : "pay", (await grain.ReadStoredAsync()).Reminders);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_event_does_not_go_with_a_part_of_its_failed_commit(bool conflicts) =>
        await (await cluster.NewGrainAsync()).DoAsync(async own =>
        {
            IStorage<Score> score = await own.OpenAsync<Score>("score");
            if (conflicts) await (await own.OpenAsync<Score>("score")).WriteStateAsync();
            else score.State = new("too many badges", 0, [.. Enumerable.Range(0, 300).Select(n => $"{n}")]);
            own.StageEvent(StreamOf(own), 1, own.Audit);
            await Assert.ThrowsAnyAsync<OrleansException>(() => own.WriteStatesAsync(score, own.Audit));

            await Assert.ThrowsAsync<InconsistentStateException>(own.Audit.WriteStateAsync);
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_an_unknown_outcome_everything_is_stored_once(bool isApplied)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(SiloBuild.Faulty);
        Recorder<int> events = await SubscribeAsync(grain);
        await grain.DoAsync(async own =>
        {
            await own.WriteBothAsync("old");
            own.StageEvent(StreamOf(own), 1, own.Order);
            own.StageDistant("pay");
            Action lose = () => throw new OutcomeUnknownException("The test has dropped a message.");
            RecordingCluster.AroundCommit.Value = isApplied ? (null, lose) : (lose, null);
            Exception? failure = await Record.ExceptionAsync(() => own.WriteBothAsync("new"));
            RecordingCluster.AroundCommit.Value = default;
            Assert.Equal(isApplied, failure is null);
            Assert.Equal(isApplied ? ("new", "new", "pay") : ("old", "old", ""), await own.ReadStoredAsync());
            if (!isApplied) await own.WriteBothAsync("new");
            own.StageEvent(StreamOf(own), 2, own.Order);
            await own.WriteBothAsync("last");
        });
        Assert.Equal(("last", "last", "pay"), await grain.ReadStoredAsync());
        Assert.Equal([1, 2], await events.NextAsync(2));
        Assert.Equal(["old", "new", "last"], (await PurchaseFeedGrain.Log.WaitAsync(grain, 3)).Select(change => change.State!.Text));
    }

    [Fact]
    public async Task A_reentrant_grain_may_overlap_joint_writes_plain_writes_and_reads()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(seed => grain.DoAsync(async own =>
        {
            var random = new Random(seed);
            for (int i = 0; i < 25; i++)
            {
                if (i == seed) own.StageDistant($"{seed}");
                await (random.Next(5) switch
                {
                    0 => own.Order.WriteStateAsync(),
                    1 => own.Audit.WriteStateAsync(),
                    2 => own.WriteStatesAsync(own.Audit, own.Order),
                    3 => Task.WhenAll(own.Audit.WriteStateAsync(), own.Audit.ReadStateAsync()),
                    _ => own.WriteBothAsync($"{seed} {i}"),
                });
            }
            await own.WriteBothAsync("last");
        })));
        Assert.Equal(("last", "last", "0 1 2 3 4 5 6 7"), await grain.ReadStoredAsync());
    }

    [Fact]
    public async Task A_migrated_grain_commits_its_states_with_the_reminder_that_it_had_staged()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.DoAsync(async own =>
        {
            await own.WriteBothAsync("old");
            own.StageReminder("pay", TimeSpan.Zero, TimeSpan.FromDays(1));
        });
        await cluster.MigrateAsync(grain, SiloBuild.Lean);
        Assert.Equal(("old", "old", ""), await grain.ReadStoredAsync());
        await grain.DoAsync(own => own.WriteBothAsync("new"));
        await grain.WaitForTicksAsync("pay");

        await cluster.MigrateAsync(grain, SiloBuild.Whole);
        await grain.DoAsync(own =>
        {
            own.StageDistant("ship");
            return own.WriteBothAsync("last");
        });
        Assert.Equal(("last", "last", "pay ship"), await grain.ReadStoredAsync());
    }

    private static IAsyncStream<int> StreamOf(PurchaseGrain own) =>
        own.GetStreamProvider(RecordingCluster.Streams).GetStream<int>("placed", own.GetPrimaryKeyString());

    private async Task<Recorder<int>> SubscribeAsync(IPurchaseGrain grain)
    {
        var events = new Recorder<int>();
        await cluster.Client.GetStreamProvider(RecordingCluster.Streams).GetStream<int>("placed", grain.GetPrimaryKeyString()).SubscribeAsync(events);
        return events;
    }
}
