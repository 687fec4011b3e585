using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Raft.Streaming;
using Orleans.Serialization;

namespace Orleans.Streams;

/// <summary>Lets a grain write its state and publish events as one step.</summary>
public static class OrleansRaftOutboxExtensions
{
    /// <summary>
    /// Holds an event back until the grain's next <c>WriteStateAsync</c> or <c>ClearStateAsync</c>. The event is
    /// published exactly if that write is stored. <c>ReadStateAsync</c> drops it. The state must be in a grain storage
    /// of Orleans.Raft.
    /// </summary>
    /// <param name="item">Serialized at once, with the request context.</param>
    /// <exception cref="ArgumentException">The stream's provider is not one of Orleans.Raft, or the grain would have
    /// more than 1,000 staged events or 512 KiB of them. Nothing was staged.</exception>
    public static void StageEvent<TEvent>(this IGrainBase grain, IAsyncStream<TEvent> stream, TEvent item) =>
        Stage(grain, stream, item, isOfState: null);

    /// <summary>Holds an event back until the next write of one of the grain's several states.</summary>
    /// <inheritdoc cref="StageEvent{TEvent}(IGrainBase, IAsyncStream{TEvent}, TEvent)"/>
    public static void StageEvent<TEvent, TState>(
        this IGrainBase grain, IAsyncStream<TEvent> stream, TEvent item, IStorage<TState> state) where TState : class
    {
        ArgumentNullException.ThrowIfNull(state);
        Stage(grain, stream, item, written => ReferenceEquals(written, state.State));
    }

    private static void Stage<T>(IGrainBase grain, IAsyncStream<T> stream, T item, Func<object?, bool>? isOfState)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(stream);
        IServiceProvider services = grain.GrainContext.ActivationServices;
        Publisher publisher = services.GetKeyedService<Publisher>(stream.ProviderName) ?? throw new ArgumentException(
            $"The provider '{stream.ProviderName}' was not added with AddOrleansRaftStreams, so it has no outbox.",
            nameof(stream));
        Dictionary<string, object>? context = RequestContextExtensions.Export(
            services.GetRequiredService<DeepCopier>());
        Outbox.Of(grain.GrainContext, publisher).Add(publisher, publisher.Serialize(stream.StreamId, [item], context),
            isOfState);
    }
}
