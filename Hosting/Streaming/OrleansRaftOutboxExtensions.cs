using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Streaming;
using Orleans.Serialization;

namespace Orleans.Streams;

/// <summary>Lets a grain write its state and publish events as one step.</summary>
public static class OrleansRaftOutboxExtensions
{
    /// <summary>
    /// Holds an event back until the grain's next <c>WriteStateAsync</c> or <c>ClearStateAsync</c>. The event is
    /// published exactly if that write is stored. <c>ReadStateAsync</c> drops it. If the write fails, the event goes only
    /// with a repeat of that write, or with a write that claims the same unique values after an index has refused it. To keep
    /// it for any later write, call <see cref="KeepStagedEvents"/>.
    /// </summary>
    /// <param name="item">Serialized at once, with the request context.</param>
    /// <exception cref="ArgumentException">The stream's provider is not one of Orleans.Raft, or the grain would have
    /// more than 1,000 staged events or 512 KiB of them. Nothing was staged.</exception>
    /// <exception cref="InvalidOperationException">The state was not read from a grain storage of Orleans.Raft, or is
    /// transactional. Nothing was staged.</exception>
    public static void StageEvent<TEvent>(this IGrainBase grain, IAsyncStream<TEvent> stream, TEvent item)
    {
        EventRow row = Serialize(grain, stream, item);
        ActivationOutbox activation = OutboxOf(grain);
        activation.RequireOnlyOwnStates();
        activation.Outbox.Add(stream.ProviderName, row);
    }

    /// <summary>Holds an event back until the next write of one of the grain's several states.</summary>
    /// <inheritdoc cref="StageEvent{TEvent}(IGrainBase, IAsyncStream{TEvent}, TEvent)"/>
    public static void StageEvent<TEvent, TState>(
        this IGrainBase grain, IAsyncStream<TEvent> stream, TEvent item, IStorage<TState> state) where TState : class
    {
        ArgumentNullException.ThrowIfNull(state);
        EventRow row = Serialize(grain, stream, item);
        ActivationOutbox activation = OutboxOf(grain);
        string? name = activation.NameOf(state);
        activation.Outbox.Add(stream.ProviderName, row, name, written => ReferenceEquals(written, state.State));
    }

    /// <summary>
    /// Drops a staged event whose change the grain has undone. A write that is under way, or whose outcome is unknown,
    /// may still publish it.
    /// </summary>
    /// <returns>False if no event with this content is staged for the stream.</returns>
    /// <exception cref="ArgumentException">The stream's provider is not one of Orleans.Raft.</exception>
    public static bool UnstageEvent<TEvent>(this IGrainBase grain, IAsyncStream<TEvent> stream, TEvent item)
    {
        EventRow row = Serialize(grain, stream, item);
        return OutboxOf(grain).Outbox.Remove(stream.ProviderName, row);
    }

    /// <summary>
    /// Declares, after a failed write, that the state still has the changes of all staged events. They then go with
    /// its next write, even if the grain changes more.
    /// </summary>
    public static void KeepStagedEvents(this IGrainBase grain) => OutboxOf(grain).KeepAll();

    private static ActivationOutbox OutboxOf(IGrainBase grain)
    {
        ArgumentNullException.ThrowIfNull(grain);
        return ActivationOutbox.Of(grain.GrainContext);
    }

    private static EventRow Serialize<T>(IGrainBase grain, IAsyncStream<T> stream, T item)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(stream);
        IServiceProvider services = grain.GrainContext.ActivationServices;
        Publisher publisher = services.GetKeyedService<Publisher>(stream.ProviderName) ?? throw new ArgumentException(
            $"The provider '{stream.ProviderName}' was not added with AddOrleansRaftStreams, so it has no outbox.",
            nameof(stream));
        return publisher.Serialize(
            stream.StreamId, [item], RequestContextExtensions.Export(services.GetRequiredService<DeepCopier>()));
    }
}
