namespace Orleans.Raft.KeyValue;

/// <content>The ordered append.</content>
public sealed partial class KvClient
{
    private async Task<long> EnqueueCoreAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        byte[] last = QueueKeys.Last(prefix.Span);
        byte[] operation = Operation.Enqueue(ColumnFamily.Default, last, value.Span);
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(last, ColumnFamily.Default, routes.Limits);
        ArgumentChecks.CheckValue(value, routes.Limits);
        OperationAnswer answer = await Write(routes, deadline, last, operation, expected: null, cancellationToken);
        if (answer.Status == AnswerStatus.Malformed)
            throw new KeyValueArgumentException("BadArgument", "A group begins at a key between the queue's next row "
                + "and its end; nothing was appended. Merge that group with the one before it, or use a longer "
                + "prefix.");
        Require(answer, AnswerStatus.Committed);
        return answer.Version.Version;
    }

    /// <summary>Whether one transaction can add rows to all these queues, as far as this client knows.</summary>
    /// <remarks>Two pieces of a group's outdated range count as two groups, as in <see cref="TransactionPart.Divide"/>.</remarks>
    internal bool CanEnqueueTogether(IEnumerable<byte[]> prefixes) =>
        Routes?.Ranges is { } ranges
        && prefixes.Select(prefix => ranges.Find(QueueKeys.Last(prefix))).Distinct(ReferenceEqualityComparer.Instance).Count() == 1;
}
