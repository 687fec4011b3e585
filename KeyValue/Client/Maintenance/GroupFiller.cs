namespace Orleans.Raft.KeyValue;

/// <summary>
/// Restores by fills: every replica builds its rows from the backup, so that none passes the log. The parts go in key
/// order, which lets each node read the backup once.
/// </summary>
/// <param name="noteStored">Is told, after each part, below which key all rows are durable.</param>
internal sealed class GroupFiller(KvClient client, Func<byte[], Task> noteStored)
{
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>The size that groups on disk have after a split, with the default settings.</summary>
    public long PartBytes { get; init; } = new PlacementOptions().OnDisk().SplitBytes / 2;

    /// <summary>All rows below this key are durable, perhaps from an earlier attempt.</summary>
    public byte[] StoredUntil { get; set; } = [];

    /// <param name="progress">Gets the number of rows that are done.</param>
    /// <returns>False if the groups have changed, so that the rest needs a new plan.</returns>
    public async Task<bool> TryRunAsync(
        FillPlan plan, string backup, long baseVersion, Action<long> progress, CancellationToken token)
    {
        IReadOnlyList<(KeyRange Range, RowSum Sum)> parts = plan.Parts;
        await new RestoreSplits(client, [.. plan.SplitKeys]).RunAsync(token);
        long done = 0;
        foreach ((KeyRange range, RowSum sum) in parts)
        {
            if (range.End.Span.SequenceCompareTo(StoredUntil) > 0)
            {
                FillStatus status =
                    await FillAsync(new RowFill(baseVersion, range, backup, sum), rows => progress(done + rows), token);
                if (status != FillStatus.Stored) return status == FillStatus.Ended;
                await noteStored(StoredUntil = range.End.ToArray());
            }
            done += sum.Rows;
        }
        return true;
    }

    private async Task<FillStatus> FillAsync(RowFill fill, Action<long> progress, CancellationToken token)
    {
        var request = new GroupRequest(RequestKind.Maintain, fill.Encode());
        while (true)
        {
            GroupDescriptor owner = client.Ranges!.Find(fill.Range.Start.Span);
            if (!owner.ContainsRange(fill.Range.Start.Span, fill.Range.End.Span)) return FillStatus.WrongRange;
            var answer = FillAnswer.Decode((await client.AskAsync(owner.Group, request, token)).Answers.Span);
            progress(answer.Rows);
            switch (answer.Status)
            {
                case FillStatus.Stored or FillStatus.Ended:
                    return answer.Status;
                case FillStatus.NoSpace when SpaceRefusal.ToException(answer.Reason) is { } full:
                    throw full;
                case FillStatus.WrongRange:
                    client.Learn(GroupDescriptor.Decode(answer.Detail.Span));
                    await client.LookForRoutesAsync();
                    break;
            }
            await Task.Delay(FollowInterval, client.Time, token);
        }
    }
}
