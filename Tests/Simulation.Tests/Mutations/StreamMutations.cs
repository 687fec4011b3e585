using Orleans.Raft.Core;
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
