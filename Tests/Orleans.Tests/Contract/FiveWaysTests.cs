using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>Runs generated programs in each way to call the store, and compares them with one model.</summary>
[Collection(nameof(Callers))]
public sealed class FiveWaysTests(Callers callers)
{
    private const int Steps = 60;

    private static readonly IEnumerable<int> Seeds = Enumerable.Range(Effort.Seed, Effort.Of(usual: 8, thorough: 200));

    [Fact]
    public Task The_store_agrees_with_the_model() => RequireAgreementAsync(new StoreWay(callers.Store));

    [Theory]
    [InlineData(Caller.Silo)]
    [InlineData(Caller.BareClient)]
    [InlineData(Caller.FailoverClient)]
    [InlineData(Caller.LibraryClient)]
    public Task The_grain_agrees_with_the_model(Caller caller) =>
        RequireAgreementAsync(new GrainWay(callers.KvOf(caller)));

    [Fact]
    public async Task Detects_a_scan_that_misses_its_transactions_own_writes()
    {
        var buggy = new GrainWay(callers.KvOf(Caller.LibraryClient), missesOwnWrites: true);
        Assert.Matches(@"the store: \d+\. transact", await FindDifferenceAsync(buggy, Enumerable.Range(1, 20)));
    }

    [Fact]
    public async Task The_programs_reach_every_error_and_both_outcomes_of_a_transaction()
    {
        List<string> outcomes = [];
        for (int seed = 1; seed <= 50; seed++)
            outcomes.AddRange(await new GeneratedProgram(new Model(), seed).RunAsync(Steps));
        Assert.All(
            ["EmptyKey", "KeyTooLarge", "ValueTooLarge", "BadArgument", "NotANumber", "Overflow", "conflict 1",
                "conflict ,", "thrown", "applied True", "applied False"],
            expected => Assert.Contains(outcomes, outcome => outcome.Contains(expected, StringComparison.Ordinal)));
        Assert.Contains(outcomes, outcome => outcome.Split("attempt:").Length > 2);
    }

    private async Task RequireAgreementAsync(IWay way) =>
        Assert.True(await FindDifferenceAsync(way, Seeds) is var difference && difference is null, difference);

    private async Task<string?> FindDifferenceAsync(IWay way, IEnumerable<int> seeds)
    {
        foreach (int seed in seeds)
        {
            // The rows may have differed long before an outcome showed it. A slower second run finds that step.
            if (await CompareAsync(way, seed, listsRows: false) is { } difference)
                return $"ORLEANS_RAFT_SEED={seed}\n{await CompareAsync(way, seed, listsRows: true) ?? difference}";
        }
        return null;
    }

    private async Task<string?> CompareAsync(IWay way, int seed, bool listsRows)
    {
        await callers.EmptyAsync();
        (var model, var store) = (new Model(), new StoreWay(callers.Store));
        List<string> expected = await new GeneratedProgram(model, seed).RunAsync(Steps, listsRows ? model : null);
        List<string> found = await new GeneratedProgram(way, seed).RunAsync(Steps, listsRows ? store : null);
        expected.AddRange(await GeneratedProgram.ListRowsAsync(model));
        found.AddRange(await GeneratedProgram.ListRowsAsync(store));
        int same = expected.Zip(found).TakeWhile(pair => pair.First == pair.Second).Count();
        return same == expected.Count
            ? null
            : $"before: {found.ElementAtOrDefault(same - 1)}\nthe model: {expected[same]}\nthe store: {found[same]}";
    }
}
