using Orleans.Raft.Core;
using Orleans.Raft.Simulation.Tests;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Mutations;

/// <summary>The commits of a grain's collection under the simulator, and their deliberate bugs.</summary>
public sealed class CollectionMutations
{
    [Fact]
    public void Each_stored_commit_has_seen_the_collection_that_the_earlier_ones_have_left() =>
        Assert.True(Enumerable.Range(0, Effort.Of(2, 300))
            .Sum(run => CollectionRun.Run((Effort.Seed % 1_000_000) + 6 + run)) > 10);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_an_outdated_activation_that_changes_a_collection() => Mutation.IsFound(
        FaultPoint.CommitIgnoresHead, "an outdated activation has committed", CollectionRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_an_entry_that_is_counted_twice() => Mutation.IsFound(
        FaultPoint.EntryAssumedNew, "the count differs", CollectionRun.Check);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Detects_a_clear_that_keeps_old_entries_or_takes_new_ones() => Mutation.IsFound(
        FaultPoint.ClearKeepsGeneration, "the entries differ", CollectionRun.Check);
}
