namespace Orleans.Raft.Extensions;

/// <summary>Starts the time of the states that were written without their rule, and counts what the rule will remove.
/// </summary>
internal sealed class DeadlineSurvey(StateRows rows)
{
    private readonly Lock _lock = new();

    /// <summary>The states that go unless they are written again.</summary>
    public long Count { get; private set; }

    public DateTimeOffset First { get; private set; } = DateTimeOffset.MaxValue;

    public DateTimeOffset Last { get; private set; }

    public Task<Walk> VisitAsync(string kind, ExpiryRule rule, bool keepsRows, CancellationToken token) => Walk.OverAsync(
        new StateBrowser(rows.Store).ScanAsync(kind, keysOnly: true, after: null, token), async found =>
        {
            await VisitAsync(found.Address, rule, keepsRows, token);
            return true;
        }, token);

    private async Task VisitAsync(StateAddress address, ExpiryRule rule, bool keepsRow, CancellationToken token)
    {
        TiesChange ties = await TiesChange.BeginAsync(rows.Store, address, token);
        if (await rows.ReadAsync(address, token) is not { Value: { } value } state
            || rule.TimeToLive(value) is not { } left) return;
        (long stamp, DateTimeOffset now) = (RecordHead.StampOf(state.Head.Value.Span), rows.Runtime.Now);
        StateDeadline? old = ties.Ties.Deadline?.Stamp == stamp ? ties.Ties.Deadline : null;
        DateTimeOffset at = StateDeadline.After(now, left);
        StateDeadline deadline = old?.By(left, now) ?? new(at, at, stamp, keepsRow) { WrittenAt = now };
        Note(deadline.At);
        // If a write comes between, that one decides.
        WritePlan plan = new WritePlan().RequireVersion(address.RowKey, state.Version.Number, Reason.Record);
        if (old?.WrittenAt is null) ties.SetDeadline(deadline);
        // A deadline that 0.7.0 has stored has no timer.
        else if (old.At > now && !await ExpiryTimer.IsRunningAsync(rows.Store, address, old, token))
            ExpiryTimer.Start(plan, address, old, old.At - now);
        else return;
        await ties.AddTo(plan).CommitAsync(rows.Store, token);
    }

    private void Note(DateTimeOffset at)
    {
        lock (_lock) (Count, First, Last) = (Count + 1, at < First ? at : First, at > Last ? at : Last);
    }
}
