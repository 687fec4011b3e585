using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

internal static class QueueChanges
{
    /// <summary>
    /// The row that a change has appended to a queue; null unless the watch has reported all earlier rows before it. An
    /// empty row counts as none, because the outbox's mover may still fill it.
    /// </summary>
    public static QueueItem? AppendedBy(this StoreQueue queue, Change change) =>
        change is { Kind: ChangeKind.Put, Value.IsEmpty: false, Token.IsOfOneGroup: true }
        && change.Key.Span.SequenceEqual(queue.KeyOf(change.Version).Span)
            ? new QueueItem(change.Version, change.Value)
            : null;
}
