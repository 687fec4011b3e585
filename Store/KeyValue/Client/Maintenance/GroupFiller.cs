namespace Orleans.Raft.KeyValue;

/// <summary>
/// Restores by fills: every replica builds its rows from the backup, so that none passes the log. The parts go in key
/// order, which lets each node read the backup once.
/// </summary>
/// <param name="noteStored">Is told, after each part, below which key all rows are durable.</param>
internal sealed class GroupFiller(KvClient client, Func<byte[], Task> noteStored)
{
    /// <summary>A fill with more rows left is asked less often, because each question costs all replicas of its group some work.</summary>
    private const int ManyRows = 100_000;

    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan SlowFollowInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The size that groups have after a split.</summary>
    public required long PartBytes { get; init; }

    /// <summary>All rows below this key are durable, perhaps from an earlier attempt.</summary>
    public byte[] StoredUntil { get; set; } = [];

    /// <param name="progress">Gets the number of rows that are done.</param>
    /// <returns>False if the groups have changed, so that the rest needs a new plan.</returns>
    public async Task<bool> TryRunAsync(
        FillPlan plan, string backup, long baseVersion, Action<long> progress, CancellationToken token)
    {
        (IReadOnlyList<FillPlan.Part> parts, List<byte[]> splitKeys) = plan.Finish();
        await new RestoreSplits(client, splitKeys).RunAsync(token);
        long done = 0;
        foreach ((int number, FillPlan.Part part) in parts.Index())
        {
            if (!await IsStoredAsync(part, token))
            {
                // A split may have failed. Each further fill of that group would then copy the rows of the earlier ones.
                if (parts.ElementAtOrDefault(number + 1) is { } next && client.Ranges!.Find(part.Start).Contains(next.Start))
                    await new RestoreSplits(client, [next.Start]).RunAsync(token);
                var fill = new RowFill(baseVersion, new KeyRange(part.Start, part.End), backup, part.Sum);
                FillStatus status = await FillAsync(fill, rows => progress(done + rows), token);
                // If another silo has ended the restore, nothing is left to do.
                if (status != FillStatus.Stored) return status == FillStatus.Ended;
                await noteStored(StoredUntil = part.End);
            }
            done += part.Sum.Rows;
        }
        return true;
    }

    /// <summary>It looks for the first row too, because recovering a group from a minority can undo its fill.</summary>
    private async Task<bool> IsStoredAsync(FillPlan.Part part, CancellationToken token) =>
        part.End.AsSpan().SequenceCompareTo(StoredUntil) <= 0
        && await client.GetAsync(part.Start, new ReadOptions(part.Family), token) is not null;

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
            await Task.Delay(fill.Sum.Rows - answer.Rows > ManyRows ? SlowFollowInterval : FollowInterval, client.Time, token);
        }
    }
}
