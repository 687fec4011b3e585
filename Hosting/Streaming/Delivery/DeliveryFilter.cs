using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Takes part in three of Orleans' own calls. A provider learns in no other way whether a subscriber has taken an
/// event, or why not. The interfaces are internal to Orleans; <see cref="StreamTies"/> has their signatures.
/// </summary>
internal sealed class DeliveryFilter(Named<Announcements> announcements, Named<Publisher> publishers)
    : IOutgoingGrainCallFilter
{
    public Task Invoke(IOutgoingGrainCallContext context)
    {
        switch (context.MethodName)
        {
            case "DeliverBatch" when context.ArgumentAt(2) is Offer offer:
                return offer.Cursor.SendAsync(context, offer);
            // The agent would stop the whole queue until a new subscriber has answered this, and the subscriber would
            // have no cursor meanwhile. A subscriber also answers a delivery with its position, so this is not needed.
            case "GetSequenceToken" when context.SourceContext?.GetComponent<QueueCache>() is not null:
                context.Result = null;
                return Task.CompletedTask;
            // Otherwise the pub-sub grain's silo writes the row.
            case "RegisterConsumer" when context.ArgumentAt(1) is QualifiedStreamId stream
                && announcements.Find(stream.ProviderName) is { Era: null }:
                return RegisterAsync(context, publishers[stream.ProviderName], stream);
            default:
                return context.Invoke();
        }
    }

    private static async Task RegisterAsync(IOutgoingGrainCallContext context, Publisher publisher, StreamId stream)
    {
        await context.Invoke();
        await publisher.WakeAsync(stream.ToName(), asksAll: false);
    }
}

internal static class CallArguments
{
    /// <summary>Null if the call has fewer arguments, as an application's method of the same name may.</summary>
    public static object? ArgumentAt(this IGrainCallContext context, int index) =>
        context.Request.GetArgumentCount() > index ? context.Request.GetArgument(index) : null;
}
