using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Takes part in three of Orleans' own calls. A provider learns in no other way whether a subscriber has taken an
/// event, or why not. The interfaces are internal to Orleans, so the methods are known by their names.
/// </summary>
internal sealed class DeliveryFilter(IServiceProvider services) : IOutgoingGrainCallFilter
{
    public Task Invoke(IOutgoingGrainCallContext context)
    {
        switch (context.MethodName)
        {
            case "DeliverBatch" when ArgumentOf(context, 2) is Offer offer:
                return offer.Cursor.Calls.SendAsync(context, offer);
            // The agent would stop the whole queue until a new subscriber has answered this, and the subscriber would
            // have no cursor meanwhile. A subscriber also answers a delivery with its position, so this is not needed.
            case "GetSequenceToken" when context.SourceContext?.GetComponent<QueueCache>() is not null:
                context.Result = null;
                return Task.CompletedTask;
            case "RegisterConsumer" when ArgumentOf(context, 1) is QualifiedStreamId stream
                && services.GetKeyedService<Publisher>(stream.ProviderName) is { } publisher:
                return RegisterAsync(context, publisher, stream.StreamId);
            default:
                return context.Invoke();
        }
    }

    private static object? ArgumentOf(IOutgoingGrainCallContext context, int index) =>
        context.Request.GetArgumentCount() > index ? context.Request.GetArgument(index) : null;

    private static async Task RegisterAsync(IOutgoingGrainCallContext context, Publisher publisher, StreamId stream)
    {
        await context.Invoke();
        await publisher.WakeAsync(stream.ToName(), asksAll: false);
    }
}
