using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.TestingHost;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Writers that know different indexes. Each test has a service of its own, without workers.</summary>
[Collection(nameof(SharedCluster))]
public sealed class RolloutTests(SharedCluster cluster)
{
    private readonly string _service = $"{Guid.NewGuid():N}";

    private StateKind Kind => new(_service, "Default", "user", "s");

    [Fact]
    public async Task A_writer_without_the_index_marks_the_state_and_a_dropped_index_leaves_no_row()
    {
        StateRows aware = Rows(), unaware = Rows();
        var shape = new IndexShape("class", "text", IsUnique: false);
        RecordVersion version = (await WriteAsync(unaware, "a", "before")).Version;
        StoredIndex index = await BuildAsync(aware, shape);
        version = (await WriteAsync(unaware, "a", "after", version)).Version;
        Assert.Equal(("before", 1), await EntriesAsync(index));
        await Keeper(aware, index).ResolveMarksAsync(default);
        Assert.Equal(("after", 0), await EntriesAsync(index));

        await aware.Catalog.ChangeAsync(catalog => catalog.Drop(index), default);
        await aware.Catalog.KeepUpAsync(default);
        await WriteAsync(unaware, "a", "last", version, shape);
        Assert.Equal(("", 0), await EntriesAsync(index));
        Assert.Null(await cluster.Store.GetAsync(Address("a").TiesKey));
    }

    [Fact]
    public async Task A_unique_index_reports_duplicates_lets_them_write_and_refuses_writers_without_it()
    {
        StateRows aware = Rows(), unaware = Rows();
        var shape = new IndexShape("class", "text", IsUnique: true);
        RecordWrite[] twins = await Task.WhenAll(WriteAsync(unaware, "a", "same"), WriteAsync(unaware, "b", "same"));
        StoredIndex index = await BuildAsync(aware, shape);
        Assert.Equal(IndexStage.Failed, index.Stage);
        Assert.Contains("has the same value as", Assert.Single(index.Problems));
        await Assert.ThrowsAsync<InvalidOperationException>(() => WriteAsync(unaware, "c", "other"));
        await Assert.ThrowsAsync<TakenValueException>(() => WriteAsync(aware, "c", "same", default, shape));
        Assert.True((await WriteAsync(aware, "a", "same", twins[0].Version, shape)).Applied);
        RecordWrite again = await WriteAsync(aware, "b", "same", twins[1].Version, shape);
        Assert.True((await WriteAsync(unaware, "b", null, again.Version)).Applied);

        await aware.Catalog.ChangeAsync(catalog => catalog.Drop(index), default);
        index = await BuildAsync(aware, shape);
        Assert.Equal((IndexStage.Ready, ("same", 0)), (index.Stage, await EntriesAsync(index)));
    }

    [Fact]
    public async Task A_unique_index_holds_while_it_is_rebuilt_and_its_guards_are_not_written_yet()
    {
        StateRows rows = Rows(), stale = Rows();
        var shape = new IndexShape("class", "text", IsUnique: true);
        await BuildAsync(rows, shape);
        await WriteAsync(stale, "cold", "taken", default, shape);
        await rows.Catalog.ChangeAsync(catalog => catalog.Rebuild(shape), default);
        await Assert.ThrowsAsync<TakenValueException>(() => WriteAsync(rows, "a", "taken", default, shape));
        await WriteAsync(stale, "a", null, (await WriteAsync(rows, "a", "free", default, shape)).Version);
        StoredIndex index = await BuildAsync(rows, shape);
        Assert.Equal((IndexStage.Ready, ("taken", 0)), (index.Stage, await EntriesAsync(index)));
        Assert.Single(rows.Catalog.Known.Indexes);
    }

    [Fact]
    public async Task Several_plans_are_committed_as_one_or_not_at_all()
    {
        StateRows rows = Rows();
        var shape = new IndexShape("class", "text", IsUnique: true);
        StoredIndex index = await BuildAsync(rows, shape);
        Refusal? clash = (await CommitAsync(("a", "same"), ("b", "same")))[0].Refusal;
        Assert.Equal((1, Reason.UniqueValue), (clash?.Plan, clash?.Reason));
        Assert.All(await CommitAsync(("a", "one"), ("b", "two")), write => Assert.True(write.Applied));
        Refusal? exists = (await CommitAsync(("c", "three"), ("a", "four")))[0].Refusal;
        Assert.Equal((1, Reason.Record), (exists?.Plan, exists?.Reason));
        Assert.Equal((("one two", 0), null), (await EntriesAsync(index), await ReadAsync(rows, "c")));

        async Task<RecordWrite[]> CommitAsync(params (string Key, string Text)[] writes) => await rows.Records.CommitAsync(
            await Task.WhenAll(writes.Select(async write =>
                (await rows.PlanAsync(new(Address(write.Key), default, ChangeOf(write.Text, shape)), null, true, default)).Record)),
            default);
    }

    [Fact]
    public async Task A_new_unique_value_waits_for_the_build_and_an_old_one_does_not()
    {
        StateRows rows = Rows();
        var shape = new IndexShape("class", "text", IsUnique: true);
        await WriteAsync(rows, "cold", "taken");
        RecordVersion version = (await WriteAsync(rows, "warm", "own")).Version;
        await new IndexAdder(rows).AddAsync(shape, [Kind.Prefix], creates: true, default);

        Task<RecordWrite> thief = WriteAsync(rows, "a", "taken", default, shape);
        Task<RecordWrite> honest = WriteAsync(rows, "b", "free", default, shape);
        Assert.True((await WriteAsync(rows, "warm", "own", version, shape)).Applied);
        StoredIndex index = await BuildAsync(rows, shape);
        await Assert.ThrowsAsync<TakenValueException>(() => thief);
        Assert.Equal((true, IndexStage.Ready), ((await honest).Applied, index.Stage));
    }

    [Fact]
    public async Task An_index_stays_ready_when_a_kind_without_states_joins_it_and_no_other()
    {
        StateRows rows = Rows();
        var shape = new IndexShape("class", "text", IsUnique: true);
        await BuildAsync(rows, shape);
        StateKind empty = Kind with { Name = "empty" }, used = Kind with { Name = "used" };
        await rows.ChangeAsync(new(used, "a"), default, ChangeOf("text", known: null), default);
        await new IndexAdder(rows).AddAsync(shape, [empty.Prefix], creates: false, default);
        Assert.Equal(IndexStage.Ready, rows.Catalog.Known.Find(shape)!.Stage);
        await new IndexAdder(rows).AddAsync(shape, [used.Prefix], creates: false, default);
        Assert.Equal(IndexStage.Building, rows.Catalog.Known.Find(shape)!.Stage);
    }

    [Fact]
    public async Task A_deadline_of_0_3_0_is_put_off_by_the_present_rule_and_dropped_without_one()
    {
        StateRows rows = Rows();
        DateTimeOffset now = DateTimeOffset.UtcNow;
        await WriteAsync(rows, "a", "text");
        long stamp = RecordHead.StampOf((await cluster.Store.GetAsync(Address("a").RowKey))!.Value.Span);
        TiesChange ties = await TiesChange.BeginAsync(cluster.Store, Address("a"), default);
        ties.SetDeadline(new StateDeadline(now, now, stamp, KeepsRow: false));
        await ties.AddTo(new WritePlan()).CommitAsync(cluster.Store, default);

        Assert.Equal((1, "text"), await SweepAsync(null, hours: 1));
        Assert.Equal((0, "text"), await SweepAsync(new(_ => TimeSpan.FromHours(2), ReadsState: true), hours: 1));
        Assert.Equal((0, "text"), await SweepAsync(ExpiryRule.Never, hours: 3));
        Assert.Equal(0, await cluster.Store.CountAsync(KeyRange.Prefix(StateDeadline.QueueOf(_service))));

        async Task<(long Left, string? State)> SweepAsync(ExpiryRule? rule, int hours) => (
            (await new StateExpiry(rows, new OneRule(rule)).SweepAsync(now.AddHours(hours), default)).Left,
            await ReadAsync(rows, "a"));
    }

    [Fact]
    public async Task A_writer_that_remembers_a_states_ties_notices_the_entry_that_a_build_has_added()
    {
        StateRows rows = Rows();
        IndexShape first = new("class", "first", IsUnique: false), second = first with { Name = "second" };
        await BuildAsync(rows, first);
        RecordWrite written = await WriteAsync(rows, "a", "old", known: first);
        StoredIndex built = await BuildAsync(rows, second);
        Assert.Equal(("old", 0), await EntriesAsync(built));
        Assert.True((await WriteAsync(rows, "a", "new", written.Version, known: second)).Applied);
        Assert.Equal(("new", 0), await EntriesAsync(built));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_build_takes_several_pages()
    {
        StateRows rows = Rows();
        await Task.WhenAll(Enumerable.Range(0, 700).Select(n => WriteAsync(rows, $"{n}", $"{n}")));
        StoredIndex index = await BuildAsync(rows, new IndexShape("class", "text", IsUnique: true));
        Assert.Equal((IndexStage.Ready, 700, 700),
            (index.Stage, index.Visited, await cluster.Store.CountAsync(KeyRange.Prefix(index.Entries(_service)))));
    }

    [Fact]
    public async Task A_silo_moves_the_rows_of_0_2_0_by_itself_and_flags_a_shortened_id()
    {
        string[] keys = ["short", new string('k', 200)];
        await using InProcessTestCluster own =
            SharedCluster.Build(1, silo => silo.AddStateIndex<User>("age", user => user.Age), _ => { });
        await own.DeployAsync();
        IServiceProvider silo = own.Silos[0].ServiceProvider;
        StoreTransaction rows = silo.GetRequiredService<IKeyValueStore>().ForProviders().Transaction();
        foreach (string key in keys)
        {
            rows.Put(
                new GrainKeys("state", own.Options.ServiceId, "Default").Of(GrainId.Create("user", key), "profile"),
                RecordHead.Inline("{\"Age\":5}"u8, stamp: 1));
        }
        await rows.CommitAsync();
        Assert.Equal("{\"Age\":5}", await SharedCluster.RunAsync(own.Client.ServiceProvider, "state get user short"));
        await Wait.UntilAsync(async () =>
            (await SharedCluster.RunAsync(own.Client.ServiceProvider, "state indexes")).Contains("stage=ready"));
        Assert.Equal((2, 1), await CountAsync());
        var grain = own.Client.GetGrain<IUserGrain>(keys[1]);
        Assert.Equal("OK", await grain.Write(await grain.Read()));
        Assert.Equal((2, 0), await CountAsync());

        async Task<(int All, int Shortened)> CountAsync()
        {
            var found = await silo.GetRequiredService<IGrainStates>().Index<User>("age").FindAllAsync(5)
                .ToListAsync();
            return (found.Count, found.Count(state => state.IsIdShortened));
        }
    }

    private static IndexKeeper Keeper(StateRows rows, StoredIndex index) =>
        new(rows, index, (_, value) => [value.ToArray()]);

    private StateRows Rows() => new(cluster.Store, _service, () => Task.FromResult(true));

    private StateAddress Address(string key) => new(Kind, key);

    private async Task<string?> ReadAsync(StateRows rows, string key) =>
        await rows.ReadAsync(Address(key), default) is { Value: { } value }
            ? Encoding.UTF8.GetString(value.Span)
            : null;

    /// <param name="known">An index over the whole value.</param>
    private Task<RecordWrite> WriteAsync(
        StateRows rows, string key, string? text, RecordVersion expected = default, IndexShape? known = null) =>
        rows.ChangeAsync(Address(key), expected, ChangeOf(text, known), default);

    private static StateChange ChangeOf(string? text, IndexShape? known)
    {
        return text is null
            ? new(null, StateFacts.None)
            : new(Encoding.UTF8.GetBytes(text), FactsOf(Encoding.UTF8.GetBytes(text))) { FactsOf = FactsOf };

        StateFacts FactsOf(ReadOnlyMemory<byte> value) =>
            known is null ? StateFacts.None : new(new Dictionary<IndexShape, byte[][]> { [known] = [value.ToArray()] });
    }

    private async Task<StoredIndex> BuildAsync(StateRows rows, IndexShape shape)
    {
        await rows.Layout.RequireMovedAsync(default);
        await rows.Catalog.ChangeAsync(catalog => catalog.Add(shape, [Kind.Prefix]), default);
        StoredIndex index = (await rows.Catalog.KeepUpAsync(default)).Find(shape)!;
        while (index.Stage == IndexStage.Building) index = (await Keeper(rows, index).BuildPageAsync(default))!;
        return index;
    }

    private async Task<(string Values, long Marks)> EntriesAsync(StoredIndex index) => (
        string.Join(' ', await cluster.Store.ScanAsync(KeyRange.Prefix(index.Entries(_service)))
            .Select(row => ProviderKeys.Describe(row.Key[index.Entries(_service).Length..]).Split('\0')[0])
            .ToListAsync()),
        await cluster.Store.CountAsync(KeyRange.Prefix(index.Marks(_service))));

    private sealed class OneRule(ExpiryRule? rule) : IExpiryRules
    {
        public ValueTask<ExpiryRule?> FindAsync(StateKind kind, CancellationToken token) => new(rule);

        public Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token) => Task.FromResult(true);
    }
}
