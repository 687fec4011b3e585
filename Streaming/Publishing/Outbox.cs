using System.Globalization;
using System.Security.Cryptography;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>The events that an activation has staged and not yet written. Used only within the grain's turns.</summary>
/// <remarks>
/// An event stays here until a write with it has succeeded, as changes stay in the state object. A write that is
/// repeated after a lost answer expects the same version, so at most one of the attempts is applied.
/// </remarks>
internal sealed class Outbox : IOutbox
{
    private const int MostEvents = 1000;
    private const int MostBytes = 512 << 10;

    private readonly List<Staged> _staged = [];

    public static Outbox Of(IGrainContext grain, Publisher publisher)
    {
        if (grain.GetComponent<IOutbox>() is Outbox known) return known;
        var outbox = new Outbox();
        grain.SetComponent<IOutbox>(outbox);
        grain.Deactivated.ContinueWith(_ =>
        {
            if (outbox._staged.Count > 0) StreamLog.LeftStaged(publisher.Logger, grain.GrainId, outbox._staged.Count);
        }, publisher.Runtime.Scheduler).Ignore();
        return outbox;
    }

    /// <param name="isOfState">Recognizes the state that the event belongs to; null for the next one that is written.
    /// </param>
    public void Add(Publisher publisher, EventRow row, Func<object?, bool>? isOfState)
    {
        byte[] bytes = row.Encode();
        if (_staged.Count == MostEvents || _staged.Sum(staged => staged.Row.Length) + bytes.Length > MostBytes)
            throw new ArgumentException($"A grain may stage {MostEvents} events, with {MostBytes} bytes together. This "
                + $"event has {bytes.Length} bytes and was not staged. Write the state first, or make the event "
                + "smaller.");
        _staged.Add(new Staged(publisher, row.Stream, bytes, isOfState));
    }

    public IStagedEvents? EventsOf(object holder, object? state)
    {
        Staged[] events = [.. _staged.Where(staged => staged.BelongsTo(holder, state))];
        // After a write with an unknown outcome, no other state may take these events.
        foreach (Staged staged in events) staged.Holder = holder;
        return events.Length == 0 ? null : new Write(this, events);
    }

    public void Discard(object holder, object? state) => _staged.RemoveAll(staged => staged.BelongsTo(holder, state));

    private sealed class Staged(Publisher publisher, StreamName stream, byte[] row, Func<object?, bool>? isOfState)
    {
        public Publisher Publisher => publisher;

        public StreamName Stream => stream;

        public byte[] Row => row;

        public object? Holder { get; set; }

        public bool BelongsTo(object holder, object? state) =>
            Holder is null ? isOfState?.Invoke(state) != false : Holder == holder;
    }

    private sealed class Write(Outbox outbox, Staged[] events) : IStagedEvents
    {
        public async Task<WritePlan> PlanAsync(byte[] stateKey, long version, CancellationToken token)
        {
            string owner = Convert.ToHexStringLower(SHA256.HashData(stateKey).AsSpan(..16));
            Dictionary<string, long> orders = [];
            var plan = new WritePlan();
            for (int i = 0; i < events.Length; i++)
            {
                Staged staged = events[i];
                Queues queues = await staged.Publisher.GetQueuesAsync();
                queues.CheckSize(staged.Stream, staged.Row.Length);
                string prefix = $"{queues.Keys[queues.NumberOf(staged.Stream)].Outbox}{owner}/";
                if (!orders.TryGetValue(prefix, out long order))
                    orders[prefix] = order = version > 0
                        ? version
                        : await OrderAfterAsync(staged.Publisher, prefix, token);
                plan.Put(ProviderKeys.Encode($"{prefix}{order:x16}-{i:d3}"), staged.Row, Reason.Event);
            }
            return plan;
        }

        public void NoteCommitted() => outbox._staged.RemoveAll(events.ToHashSet().Contains);

        /// <summary>
        /// The versions of a state put its events in order. A state that was deleted has no version, and its new events
        /// must follow those that are still in the outbox.
        /// </summary>
        private static async Task<long> OrderAfterAsync(Publisher publisher, string prefix, CancellationToken token)
        {
            var last = new ScanOptions(Limit: 1, Reverse: true);
            await foreach (KeyValueEntry row in publisher.Store.ScanAsync(KeyRange.Prefix(prefix), last, token))
                return long.Parse(row.Key.Span.Slice(prefix.Length, 16), NumberStyles.AllowHexSpecifier,
                    CultureInfo.InvariantCulture) + 1;
            return 0;
        }
    }
}
