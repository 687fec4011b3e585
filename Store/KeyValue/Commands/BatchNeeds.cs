namespace Orleans.Raft.KeyValue;

/// <summary>What a leader must do before it proposes a batch.</summary>
/// <param name="Time">Whether the batch may give a row a deadline, which counts from the group's time.</param>
/// <param name="Verdicts">Whether it has a <see cref="RowPatch"/>.</param>
internal readonly record struct BatchNeeds(bool Time, bool Verdicts)
{
    /// <summary>The <see cref="FeatureLevel"/> that its transactions need.</summary>
    public int Level { get; init; }

    /// <param name="batch">Well formed.</param>
    public static BatchNeeds Of(ReadOnlySpan<byte> batch, StoreLimits limits)
    {
        bool time = false, verdicts = false;
        int level = 0;
        for (var commands = new CommandBatchReader(batch); commands.MoveNext();)
        {
            OperationKind? kind = Operation.KindOf(commands.Operation);
            time |= Operation.IsLoad(kind);
            if (!Operation.HasContent(kind)) continue;
            ParsedOperation transaction = ParsedOperation.Parse(commands.Operation, limits, out _);
            time |= transaction.HasTimeToLive;
            verdicts |= transaction.HasPatch;
            level = Math.Max(level, transaction.Level);
        }
        return new BatchNeeds(time, verdicts) { Level = level };
    }
}
