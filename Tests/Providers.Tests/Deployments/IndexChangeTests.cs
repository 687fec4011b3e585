using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Builds with two functions for one index. Each test has a service of its own, and takes the steps of the
/// background job itself.</summary>
[Collection(nameof(SharedCluster))]
public sealed class IndexChangeTests(SharedCluster cluster)
{
    private static readonly string[] Texts = ["Ann", "ann", "Bob", "bob", "Cy", "cy", "dan"];

    private readonly Dictionary<string, string> _model = [];
    private StateKind _kind = NewKind();
    private IndexShape _shape = new("class", "text", IsUnique: true);
    private bool _ignoresRoles;

    private IKeyValueStore Store => cluster.Store;

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(true), InlineData(false)]
    public async Task Each_build_sees_all_states_by_its_own_function_through_deployments_and_rollbacks(bool isUnique)
    {
        _shape = _shape with { IsUnique = isUnique };
        int first = Testing.Effort.Seed % 10_000;
        for (int seed = first; seed < first + 3; seed++)
            if (await FindFaultAsync(seed) is { } fault) Assert.Fail($"Seed {seed}: {fault}");

        // As a deliberate bug, every build takes both indexes for its own.
        _ignoresRoles = true;
        Assert.NotNull(await FindFaultAsync(seed: 1));
    }

    [Fact]
    public async Task The_old_index_answers_until_its_successor_is_ready_but_never_that_a_value_is_free()
    {
        Build old = await BeginAsync("Ann", "bob"), next = NewBuild(ignoresCase: true);
        Assert.True(await next.Change.CheckSampleAsync(default));
        Assert.False(await NewBuild(ignoresCase: true).Change.CheckSampleAsync(default));

        Assert.Equal(["1"], await next.FindAsync("bob", findsOne: true));
        await Assert.ThrowsAsync<UnavailableException>(() => next.FindAsync("ann", findsOne: true));
        Assert.Equal(["0"], await old.FindAsync("Ann"));
        Task<bool> twin = next.TryWriteAsync("2", "ANN");

        await next.BuildAsync();
        Assert.False(await twin);
        Assert.Equal(["0"], await next.FindAsync("ann"));
    }

    [Fact]
    public async Task A_duplicate_that_the_old_build_admits_is_reported_when_that_build_has_ended()
    {
        Build old = await BeginAsync("Ann"), next = await StartAsync(ignoresCase: true);
        Assert.True(await old.TryWriteAsync("1", "ANN"));
        Assert.Equal(["0"], await next.FindAsync("ann"));

        StoredIndex? failed = await next.Change.AdvanceAsync([next.Name], default);

        Assert.Contains("has the same value as", Assert.Single(failed!.Problems));
        Assert.True(await next.TryWriteAsync("1", "Other"));
        await next.Rows.Catalog.ChangeAsync(catalog => catalog.Rebuild(_shape), default);
        await next.SettleAsync([next.Name]);
        Assert.Equal(IndexStage.Ready, Assert.Single(next.Rows.Catalog.Known.Indexes).Stage);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_state_cannot_take_back_a_value_that_the_other_build_has_given_to_another(bool isByOldBuild)
    {
        Build old = await BeginAsync("Ann", "bob"), next = await StartAsync(ignoresCase: true);
        (Build taker, Build other) = isByOldBuild ? (old, next) : (next, old);
        Assert.True(await taker.TryWriteAsync("2", "dan"));
        Assert.True(await other.TryWriteAsync("1", "cy"));
        Assert.True(await other.TryWriteAsync("2", "bob"));

        Assert.False(await taker.TryWriteAsync("1", "bob"));

        Assert.Equal(["2"], await taker.FindAsync("bob"));
        Assert.Equal(["1"], await taker.FindAsync("cy"));
    }

    [Fact]
    public async Task A_state_that_the_old_build_has_made_a_duplicate_frees_its_earlier_value()
    {
        Build old = await BeginAsync("Ann", "bob"), next = await StartAsync(ignoresCase: true);
        Assert.True(await old.TryWriteAsync("1", "ANN"));

        Assert.True(await next.TryWriteAsync("2", "bob"));

        Assert.False(await next.TryWriteAsync("1", "bob"));
        Assert.Equal(["2"], await next.FindAsync("bob"));
    }

    [Fact]
    public async Task A_state_for_which_the_function_fails_cannot_take_back_a_value_either()
    {
        Build old = await BeginAsync("Ann", "bob");
        var next = new Build(this, "strict",
            text => text == "?" ? throw new FormatException() : text.ToLowerInvariant());
        await next.Change.CheckSampleAsync(default);
        await next.BuildAsync();
        Assert.True(await old.TryWriteAsync("1", "?"));
        Assert.True(await old.TryWriteAsync("2", "bob"));

        Assert.False(await next.TryWriteAsync("1", "bob"));

        Assert.True(await next.TryWriteAsync("1", "cy"));
        Assert.Equal(["2"], await next.FindAsync("bob"));
    }

    [Fact]
    public async Task A_difference_that_the_sample_misses_is_found_once_the_build_runs_alone()
    {
        Build old = await BeginAsync("bob");
        await old.SettleAsync([old.Name]);
        Build next = await StartAsync(ignoresCase: true);
        await old.TryWriteAsync("1", "Ann");
        await next.SettleAsync([old.Name, next.Name]);
        Assert.Empty(await next.FindAsync("ann"));

        await next.SettleAsync([next.Name]);

        Assert.Equal(["1"], await next.FindAsync("ann"));
        Assert.Single(next.Rows.Catalog.Known.Indexes);
    }

    [Fact]
    public async Task A_function_that_never_gives_the_same_value_is_rebuilt_only_once()
    {
        await BeginAsync("Ann");
        int calls = 0;
        var restless = new Build(this, "restless", text => $"{text}{Interlocked.Increment(ref calls)}");

        await restless.SettleAsync([restless.Name]);

        Assert.Single(restless.Rows.Catalog.Known.Indexes);
    }

    /// <summary>This row is in users' stores and backups.</summary>
    [Fact]
    public void A_frozen_row_opens() => Assert.Equivalent(
        new ComparisonRow(7, "ab", Repairs: true) { After = [1, 2] },
        ComparisonRow.Decode(default, Convert.FromHexString("01070261620102010200")), strict: true);

    private static StateKind NewKind() => new($"{Guid.NewGuid():N}", "Default", "user", "s");

    private async Task<string?> FindFaultAsync(int seed)
    {
        (var random, _kind, bool ignoresCase) = (new Random(seed), NewKind(), false);
        Build serving = await BeginAsync("Stays");
        for (int deployment = 0; deployment < 3; deployment++)
        {
            long before = serving.Rows.Catalog.Known.Find(_shape)!.Id;
            Build next = await StartAsync(!ignoresCase);
            long successor = next.Rows.Catalog.Known.Find(_shape)!.Id;
            if (await WriteAndQueryAsync(random, [serving, next]) is { } fault) return fault;

            bool rollsBack = random.Next(3) == 0;
            if (!rollsBack) (serving, ignoresCase) = (next, !ignoresCase);
            await serving.SettleAsync([serving.Name]);
            if (serving.Rows.Catalog.Known.Indexes is not [{ Stage: IndexStage.Ready } only]
                || only.Id != (rollsBack ? before : successor)) return "The index was rebuilt again, or has failed.";
            if (await WriteAndQueryAsync(random, [serving]) is { } later) return later;
        }
        return null;
    }

    private async Task<string?> WriteAndQueryAsync(Random random, Build[] running)
    {
        for (int step = 0; step < 15 * running.Length; step++)
        {
            (Build build, string key) = (running[random.Next(running.Length)], $"{random.Next(1, 5)}");
            string text = Texts[random.Next(Texts.Length)];
            string[] having = [.. _model.Where(one => build.Function(one.Value) == build.Function(text))
                .Select(one => one.Key).Order(StringComparer.Ordinal)];
            bool isTaken = _shape.IsUnique && having.Any(other => other != key);
            bool suitsOneOnly = _shape.IsUnique && !isTaken
                && _model.Any(one => one.Key != key && one.Value.Equals(text, StringComparison.OrdinalIgnoreCase));
            switch (random.Next(8))
            {
                case 0:
                    await build.TryWriteAsync(key, null);
                    break;
                case 1:
                    await build.SettleAsync([.. running.Select(one => one.Name)]);
                    break;
                case < 4 when !(await build.FindAsync(build.Function(text))).SequenceEqual(having):
                    return $"The build {build.Name} does not find exactly the states with {text}.";
                case >= 4 when !suitsOneOnly && await build.TryWriteAsync(key, text) == isTaken:
                    return $"The build {build.Name} is wrong about whether {text} is free.";
            }
        }
        return null;
    }

    private Build NewBuild(bool ignoresCase) =>
        ignoresCase ? new(this, "folding", text => text.ToLowerInvariant()) : new(this, "exact", text => text);

    private async Task<Build> StartAsync(bool ignoresCase)
    {
        Build build = NewBuild(ignoresCase);
        await build.Change.CheckSampleAsync(default);
        await build.BuildAsync();
        return build;
    }

    private async Task<Build> BeginAsync(params string[] texts)
    {
        _model.Clear();
        Build build = NewBuild(ignoresCase: false);
        await build.Rows.Layout.RequireMovedAsync(default);
        await build.Rows.Catalog.ChangeAsync(catalog => catalog.Add(_shape, [_kind.Prefix]), default);
        await build.BuildAsync();
        foreach ((int key, string text) in texts.Index()) await build.TryWriteAsync($"{key}", text);
        return build;
    }

    /// <summary>A silo with one build of the function.</summary>
    private sealed class Build : IIndexedClass<string>
    {
        private readonly IndexChangeTests _test;

        public Build(IndexChangeTests test, string name, Func<string, string> function)
        {
            (_test, Name, Function) = (test, name, function);
            Rows = new(test.Store, test._kind.Service, () => Task.FromResult(true));
            Rows.Roles.BuildOf = test._ignoresRoles ? null : (_, _) => new(name);
            Change = new(Rows, test._shape, name, (state, stored) => Read(state, stored).Values);
        }

        public string Name { get; }

        public Func<string, string> Function { get; }

        public StateRows Rows { get; }

        public IndexChange Change { get; }

        public ValueTask<IndexKeeper?> FindKeeperAsync(StoredIndex index, CancellationToken token) =>
            new(new IndexKeeper(Rows, index, (state, stored) => Read(state, stored).Values));

        public (string State, byte[][] Values) Read(StateAddress address, ReadOnlyMemory<byte> stored) =>
            (Encoding.UTF8.GetString(stored.Span),
                [Encoding.UTF8.GetBytes(Function(Encoding.UTF8.GetString(stored.Span)))]);

        public async Task BuildAsync()
        {
            while ((await Rows.Catalog.KeepUpAsync(default)).Find(_test._shape) is { Stage: IndexStage.Building } index)
                await (await FindKeeperAsync(index, default))!.BuildPageAsync(default);
        }

        /// <summary>Runs the background job until it has no more work.</summary>
        public async Task SettleAsync(string[] running)
        {
            for (int run = 0; run < 6; run++)
            {
                await BuildAsync();
                await Change.CatchUpAsync(Rows.Catalog.Known, default);
                if (!await Change.IsDueAsync(Rows.Catalog.Known, running, default)) return;
                await Change.AdvanceAsync(running, default);
            }
            // The job's own look is a stale read, which may lag.
            IndexCatalog before = await Rows.Catalog.KeepUpAsync(default);
            await Change.AdvanceAsync(running, default);
            Assert.Same(before, Rows.Catalog.Known);
        }

        /// <returns>False if the value is taken.</returns>
        public async Task<bool> TryWriteAsync(string key, string? text)
        {
            var address = new StateAddress(_test._kind, key);
            StoredRecord? stored = await Rows.ReadAsync(address, default);
            StateChange change = text is null
                ? new(null, StateFacts.None)
                : new(Encoding.UTF8.GetBytes(text), FactsOf(Encoding.UTF8.GetBytes(text))) { FactsOf = FactsOf };
            try
            {
                Assert.True((await Rows.ChangeAsync(address, stored?.Version ?? default, change, default)).Applied);
            }
            catch (TakenValueException)
            {
                return false;
            }
            if (text is null) _test._model.Remove(key);
            else _test._model[key] = text;
            return true;

            StateFacts FactsOf(ReadOnlyMemory<byte> value) =>
                new(new Dictionary<IndexShape, byte[][]> { [_test._shape] = Read(address, value).Values });
        }

        /// <returns>The keys of the states.</returns>
        public async Task<string[]> FindAsync(string value, bool findsOne = false)
        {
            byte[] first = Encoding.UTF8.GetBytes(value);
            var reader = new IndexReader<string>(Rows, _test._shape, this, new(first, [.. first, 1], findsOne, 100));
            return [.. (await reader.AnswerAsync(new QueryStep(null), default))!.Hits
                .Select(hit => StateAddress.Parse(hit.RowKey)!.Key).Order(StringComparer.Ordinal)];
        }
    }
}
