using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Takes part in Orleans' calls where they arrive: at a subscriber, and at the pub-sub grain of a stream.
/// <see cref="StreamTies"/> has their signatures.
/// </summary>
/// <remarks>
/// The pub-sub grain serves one call at a time. So if a row is written before a change, the lookup that the row causes
/// sees the change's outcome, whichever answer is lost and whichever silo dies.
/// </remarks>
internal sealed class IncomingFilter(
    Named<Announcements> announcements, Named<Publisher> publishers, Late<IFeedDecoder> decoder)
    : IIncomingGrainCallFilter
{
    public Task Invoke(IIncomingGrainCallContext context) =>
        RequestContext.Get(Publisher.DrainingKey) is null ? Dispatch(context) : DrainAsync(context);

    private async Task DrainAsync(IIncomingGrainCallContext context)
    {
        QueueGate.IsDraining = true;
        await Dispatch(context);
    }

    private Task Dispatch(IIncomingGrainCallContext context) => context.MethodName switch
    {
        "DeliverBatch" when context.ArgumentAt(2) is EventBatch batch && Find(batch.Provider) is { } publisher =>
            TakeAsync(context, batch, publisher),
        "RegisterConsumer" when context.ArgumentAt(1) is QualifiedStreamId stream
            && Find(stream.ProviderName) is { } publisher =>
            SubscribeAsync(context, stream, publisher),
        "UnregisterConsumer" when context.ArgumentAt(1) is QualifiedStreamId stream
            && Find(stream.ProviderName) is { } publisher =>
            UnsubscribeAsync(context, stream, publisher),
        "GetAllSubscriptions" when context.ArgumentAt(0) is QualifiedStreamId stream
            && Find(stream.ProviderName) is { } publisher =>
            ListAsync(context, stream, publisher),
        "DiagGetConsumers" when context.ArgumentAt(0) is QualifiedStreamId stream
            && announcements.Find(stream.ProviderName) is { } silos => LookUpAsync(context, silos),
        _ => context.Invoke(),
    };

    /// <summary>
    /// Judges a failure here, because an exception loses its members, or even its class, on its way back.
    /// </summary>
    private async Task TakeAsync(IIncomingGrainCallContext context, EventBatch batch, Publisher publisher)
    {
        try
        {
            await RequireTypesAsync(batch, publisher);
            if (batch.HasChanges) await batch.DecodeChangesAsync(decoder.Value);
            await context.Invoke();
        }
#pragma warning disable CA1031 // Every exception is thrown again, as one that the reader takes in the same way.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            bool isKnown = Outages.IsKnown(failure);
            string text = $"{failure.GetType().Name}: {failure.Message}";
            if (SubscriberFailures.AskApplication(publisher, failure) ?? isKnown) throw new TimeoutException(text);
            if (isKnown || SubscriberFailures.HasStatus(failure)) throw new InvalidOperationException(text);
            throw;
        }
        // Orleans answers as if the events were taken when the subscriber has no observer.
        if (batch is { Count: > 0, WasRead: false } && context.Result is null)
            throw new InvalidOperationException("The subscriber has no observer for this subscription. A grain must "
                + "resume each of its subscriptions when it is activated, or unsubscribe.");
    }

    /// <summary>A client may have published the events, so this silo may be the first to record their types.</summary>
    private static async ValueTask RequireTypesAsync(EventBatch batch, Publisher publisher)
    {
        try
        {
            await publisher.RequireTypesAsync(batch.Serialized);
        }
        catch (InvalidOperationException refusal)
        {
            // A silo of the other build can take the events. They must not become dead letters.
            throw new UnavailableException(refusal.Message);
        }
    }

    private static async Task SubscribeAsync(IIncomingGrainCallContext context, StreamId stream, Publisher publisher)
    {
        await AnnounceAsync(stream, publisher);
        NoteSeen(context);
        await context.Invoke();
    }

    private static async Task UnsubscribeAsync(IIncomingGrainCallContext context, StreamId stream, Publisher publisher)
    {
        await TryAnnounceAsync(stream, publisher);
        await context.Invoke();
    }

    /// <summary>
    /// A write of an earlier activation that got no answer may have landed after the reader's lookup.
    /// </summary>
    private static async Task ListAsync(IIncomingGrainCallContext context, StreamId stream, Publisher publisher)
    {
        await context.Invoke();
        if (context.Result is List<StreamSubscription> { Count: > 0 }
            && context.TargetContext.GetComponent<Seen>() is null
            && await TryAnnounceAsync(stream, publisher))
            NoteSeen(context);
    }

    private static async Task LookUpAsync(IIncomingGrainCallContext context, Announcements silos)
    {
        await context.Invoke();
        NoteSeen(context);
        // The reader keeps the answer, so the activation would only take memory, and time when its silo stops.
        if (context.Result is PubSubSubscriptionState[] { Length: 0 } && silos.Era is not null)
            context.TargetContext.Deactivate(
                new(DeactivationReasonCode.ApplicationRequested, "It has no subscriptions."));
    }

    private static Task AnnounceAsync(StreamId stream, Publisher publisher) =>
        stream.FullKey.Length > Publisher.MostStreamIdBytes
            ? Task.CompletedTask
            : publisher.PublishAsync(publisher.Serialize<object>(stream, events: [], context: null));

    /// <summary>For calls that must also work on a full store.</summary>
    private static async Task<bool> TryAnnounceAsync(StreamId stream, Publisher publisher)
    {
        try
        {
            await AnnounceAsync(stream, publisher);
            return true;
        }
        catch (KeyValueException failure)
        {
            StreamLog.NotAnnounced(publisher.Logger, stream.ToName(), failure.Message);
            return false;
        }
    }

    private static void NoteSeen(IIncomingGrainCallContext context) => context.TargetContext.SetComponent(new Seen());

    private Publisher? Find(string provider) => publishers.Find(provider);

    /// <summary>Marks a pub-sub activation whose subscriptions the reader has seen, or will see.</summary>
    private sealed class Seen;
}
