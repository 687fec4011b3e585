namespace Orleans.Raft.KeyValue;

/// <summary>
/// Handles a batch when a disk or the memory is nearly full: refuses the commands that store values, and runs the
/// others. A refused command is answered <see cref="AnswerStatus.Busy"/>, a status that clients of version 0.8.0 also
/// understand, and the reply's reason gives the cause.
/// </summary>
internal static class SpaceRefusal
{
    // A reason with one of these prefixes tells the client that waiting will not help.
    public const string DiskPrefix = "DiskFull: ";
    public const string MemoryPrefix = "MemoryFull: ";

    /// <summary>The exception for a write that was refused for a reason; null if the write should wait.</summary>
    public static StoreFullException? ToException(string? reason)
    {
        if (reason?.StartsWith(DiskPrefix, StringComparison.Ordinal) == true)
            return new DiskFullException(Explain(reason[DiskPrefix.Length..], "add space"));
        return reason?.StartsWith(MemoryPrefix, StringComparison.Ordinal) == true
            ? new MemoryFullException(Explain(reason[MemoryPrefix.Length..], "add memory or silos"))
            : null;

        static string Explain(string cause, string remedy) => $"{cause}; nothing was changed. Delete keys or {remedy}.";
    }

    /// <param name="request">A request whose batch is known to be well formed.</param>
    /// <param name="execute">Runs the commands that are not refused.</param>
    public static async Task<GroupReply> ExecuteAsync(
        GroupRequest request, StoreLimits limits, string reason, Func<GroupRequest, Task<GroupReply>> execute)
    {
        var passing = new CommandBatchWriter();
        List<bool> areRefused = Divide(request.Batch.Span, limits, passing);
        GroupReply reply = passing.Count == 0
            ? new GroupReply(GroupReplyStatus.Answered, new AnswerBatchWriter().ToArray())
            : await execute(request with { Batch = passing.ToArray() });
        if (reply.Status != GroupReplyStatus.Answered || passing.Count == areRefused.Count) return reply;

        var given = new AnswerBatchReader(reply.Answers.Span);
        var all = new AnswerBatchWriter();
        foreach (bool isRefused in areRefused)
        {
            if (isRefused) all.Add(AnswerStatus.Busy);
            else all.AddAll(given.TakeSlice(1));
        }
        return reply with { Answers = all.ToArray(), Reason = reason };
    }

    /// <summary>
    /// Whether a well-formed operation carries a value to store. The steps that finish a transaction carry none.
    /// </summary>
    public static bool StoresValue(ReadOnlySpan<byte> bytes, StoreLimits limits)
    {
        ParsedOperation operation = ParsedOperation.Parse(bytes, limits, out _);
        if (Operation.IsLoad(operation.Kind)) return true;
        if (operation.Kind != OperationKind.Batch && !Operation.HasContent(operation.Kind)) return operation.HasValue;
        foreach (ParsedWrite write in operation.Writes)
            if (write.HasValue) return true;
        return false;
    }

    private static List<bool> Divide(ReadOnlySpan<byte> batch, StoreLimits limits, CommandBatchWriter passing)
    {
        List<bool> areRefused = [];
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
        {
            areRefused.Add(StoresValue(commands.Operation, limits));
            if (areRefused[^1]) continue;
            if (commands.Session.IsNone) passing.AddUnsessioned(commands.Operation);
            else passing.Add(commands.Session, commands.Sequence, commands.FirstUnacknowledged, commands.Operation);
        }
        return areRefused;
    }
}
