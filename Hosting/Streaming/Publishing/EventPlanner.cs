using System.Globalization;
using System.Security.Cryptography;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Plans the rows of staged events. They go straight into their queues. They wait in the queues' outboxes only if one
/// transaction cannot add them all, or if earlier events of their state still wait there.
/// </summary>
internal sealed class EventPlanner(Func<string, Publisher> publisherOf)
{
    // For each state, the outboxes that hold none of its events. That stays true while the state has this version.
    private readonly Dictionary<string, (long Version, HashSet<string> Outboxes)> _empty = [];

    /// <param name="areAlone">False if the commit has further events, whose queues may lie in another group.</param>
    /// <returns>The plan, and a call that takes the state's version after the commit.</returns>
    public async Task<(WritePlan Plan, Action<long>? NoteVersion)> PlanAsync(
        List<StagedEvent> events, byte[] stateKey, long version, bool areAlone, CancellationToken token)
    {
        string owner = Convert.ToHexStringLower(SHA256.HashData(stateKey).AsSpan(..16));
        var targets = new Target[events.Count];
        for (int i = 0; i < targets.Length; i++) targets[i] = await TargetOfAsync(events[i], owner);
        var plan = new WritePlan();
        if (targets is not [{ Publisher: var publisher }, ..]) return (plan, null);

        HashSet<string> empty = _empty.TryGetValue(owner, out var known) && known.Version == version ? known.Outboxes : [];
        bool isDirect = areAlone && WritePlan.CanEnqueue(publisher.Store, targets.Select(target => target.Queue));
        Dictionary<string, long> orders = [];
        foreach (string outbox in targets.Select(target => target.Outbox).Distinct())
        {
            // The versions of a state put its events in order. A state that was deleted has no version.
            long next = (isDirect || version == 0) && !empty.Contains(outbox)
                ? await OrderAfterAsync(publisher.Store, outbox, token)
                : 0;
            isDirect &= next == 0 || publisher.Runtime.Faults.Has(FaultPoint.EventOvertakesOutbox);
            orders[outbox] = version > 0 ? version : next;
        }
        for (int i = 0; i < targets.Length; i++)
        {
            (_, QueueRowKeys keys, byte[] queue, string outbox) = targets[i];
            if (isDirect) await publisher.Brake.Gate.PassAsync(keys, events[i].Row.Length, token);
            else await publisher.Brake.PassAsync(keys, events[i].Row.Length, token);
            if (isDirect) plan.Enqueue(queue, events[i].Row, Reason.Event);
            else plan.Put(ProviderKeys.Encode($"{outbox}{orders[outbox]:x16}-{i:d3}"), events[i].Row, Reason.Event);
        }
        return (plan, isDirect ? written => _empty[owner] = (written, [.. empty, .. orders.Keys]) : null);
    }

    /// <summary>The order number after that of a state's last event in an outbox; 0 if it has none there.</summary>
    private static async Task<long> OrderAfterAsync(IKeyValueStore store, string prefix, CancellationToken token)
    {
        await foreach (KeyValueEntry row in store.ScanAsync(KeyRange.Prefix(prefix), new(Limit: 1, Reverse: true), token))
            return long.Parse(row.Key.Span[^20..^4], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture) + 1;
        return 0;
    }

    private async ValueTask<Target> TargetOfAsync(StagedEvent staged, string owner)
    {
        Publisher publisher = publisherOf(staged.Provider);
        Queues queues = await publisher.GetQueuesAsync();
        EventRow row = staged.Decode();
        await publisher.RequireTypesAsync(row.Events);
        StreamName stream = row.Stream;
        queues.CheckSize(stream, staged.Row.Length);
        int number = queues.NumberOf(stream);
        QueueRowKeys keys = queues.Keys[number];
        return new Target(publisher, keys, queues.EventPrefixes[number], $"{keys.Outbox}{owner}/");
    }

    /// <param name="Outbox">The prefix of the state's rows in the queue's outbox.</param>
    private readonly record struct Target(Publisher Publisher, QueueRowKeys Keys, byte[] Queue, string Outbox);
}
