using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>One set of properties for every implementation of rows: each behaves like a sorted list.</summary>
public sealed class RowsPropertyTests
{
    public static TheoryData<RowsKind, int> Runs
    {
        get
        {
            var runs = new TheoryData<RowsKind, int>();
            foreach (RowsKind kind in Enum.GetValues<RowsKind>())
                for (int seed = 1; seed <= 6; seed++) runs.Add(kind, seed);
            return runs;
        }
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [MemberData(nameof(Runs))]
    public Task Rows_and_their_views_behave_like_sorted_lists_through_checkpoints_cuts_and_joins(
        RowsKind kind, int seed) => RunAsync(kind, seed);

    internal static async Task RunAsync(RowsKind kind, int seed, FaultPoints faults = default)
    {
        await using RowsUnderTest store = await RowsUnderTest.OpenAsync(kind, 1L << (8 + (4 * (seed % 3))), faults);
        using (var run = new RowsRun(store, new Random(seed)))
        {
            for (int step = 0; step < 4000; step++) await run.StepAsync();
        }
        Assert.Equal(0, store.Owners.Count);
        if (store.Access?.Engine is SimulatedRowEngine model) Assert.Equal(0, model.OpenReaders);
    }
}
