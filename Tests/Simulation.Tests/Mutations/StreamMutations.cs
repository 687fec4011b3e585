using Orleans.Raft.Core;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in streams, which the simulator must find.</summary>
public sealed class StreamMutations
{
    [Fact]
    public void Detects_an_event_whose_change_was_undone() => Mutation.IsFound(
        FaultPoint.EventOutlivesItsChange, "a change that was never stored", Mutation.Simulate(firstSeed: 1));

    [Fact]
    public void Detects_an_event_that_overtakes_the_outbox() => Mutation.IsFound(
        FaultPoint.EventOvertakesOutbox, "has overtaken", Mutation.Simulate(firstSeed: 1));

    [Fact]
    public void Detects_two_readers_that_move_the_same_event() => Mutation.IsFound(
        FaultPoint.MoverIgnoresFence, "the simulator finds", Mutation.Simulate(firstSeed: 14));

    [Fact]
    public void Detects_a_checkpoint_that_forgets_undelivered_events() => Mutation.IsFound(
        FaultPoint.CheckpointOmitsWaiting, "the simulator finds", Mutation.Simulate(firstSeed: 1));

    [Fact]
    public void Detects_a_loss_that_is_not_counted() => Mutation.IsFound(
        FaultPoint.RetentionHidesLoss, "the simulator finds", Mutation.Simulate(firstSeed: 18));
}
