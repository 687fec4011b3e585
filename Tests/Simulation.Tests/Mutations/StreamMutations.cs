using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in streams, which the simulator must find.</summary>
public sealed class StreamMutations(ITestOutputHelper output)
{
    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_an_event_whose_change_was_undone() => Mutation.IsFound(
        FaultPoint.EventOutlivesItsChange, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_an_event_that_overtakes_the_outbox() => Mutation.IsFound(
        FaultPoint.EventOvertakesOutbox, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_two_readers_that_move_the_same_event() => Mutation.IsFound(
        FaultPoint.MoverIgnoresFence, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_checkpoint_that_forgets_undelivered_events() => Mutation.IsFound(
        FaultPoint.CheckpointOmitsWaiting, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_size_limit_that_removes_undelivered_events() => Mutation.IsFound(
        FaultPoint.SizeRemovesUndelivered, output);

    [Fact]
    public void Detects_a_stream_that_forgets_an_absent_class() => Mutation.IsFound(
        FaultPoint.StreamForgetsSubscriber, "after the rollback", faults =>
        {
            var cluster = StoreCluster.Start(new StoreClusterOptions());
            var runtime = new ProviderRuntime(cluster.Time, cluster.Scheduler, () => 1) { Faults = faults };
            SubscriberClass old = new("old", "namespace:a"), added = new("added", "namespace:a");

            Assert.Empty(Start([old, added]));
            Assert.True(Start([old]).SequenceEqual([added]), "nobody waits for the class after the rollback");

            SubscriberClass[] Start(HashSet<SubscriberClass> build) => cluster.Run(() => SubscriberClass.MergeAsync(
                new(cluster.CreateClient(), runtime), new("shop", "events"), build, default, default));
        });

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_feed_that_forgets_an_absent_subscriber() => Mutation.IsFound(
        FaultPoint.FeedForgetsSubscriber, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_feed_whose_versions_begin_again() => Mutation.IsFound(
        FaultPoint.FeedVersionRestarts, output);

    [Fact, Trait(Tier.Name, Tier.Hunt)]
    public void Detects_a_resend_that_ends_before_its_events() => Mutation.IsFound(
        FaultPoint.ResendEndsEarly, output);
}
