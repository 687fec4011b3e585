namespace Orleans.Raft.KeyValue;

/// <summary>The rows that describe a store's backups. They stay in use while the store serves no application.</summary>
internal static class StoreRecords
{
    public static ReadOnlySpan<byte> Prefix => "~orleans/backup/"u8;

    /// <summary>The row whose time to live tells when the store was last restored, promoted or recovered.</summary>
    public static ReadOnlySpan<byte> EndedKey => "~orleans/backup/ended"u8;

    /// <summary>The longest lease of a lock.</summary>
    public static TimeSpan EndedLife => TimeSpan.FromDays(1);

    /// <summary>Whether a well-formed operation is a transaction on such rows alone.</summary>
    public static bool IsWriteOf(in ParsedOperation operation)
    {
        if (operation.Kind != OperationKind.Transaction) return false;
        for (var keys = new OperationKeys(in operation); keys.MoveNext();)
            if (keys.IsRange || !keys.Key.StartsWith(Prefix)) return false;
        return true;
    }

    public static bool IsReadOf(in ReadBatchReader read) => !read.IsScan && read.Key.StartsWith(Prefix);

    /// <summary>Whether a batch of writes touches no other rows.</summary>
    public static bool AreAllWritten(ReadOnlySpan<byte> batch, StoreLimits limits)
    {
        for (var commands = new CommandBatchReader(batch); commands.MoveNext();)
        {
            ParsedOperation operation = ParsedOperation.Parse(commands.Operation, limits, out AnswerStatus status);
            if (status != AnswerStatus.Ok) return false;
            if (operation.Kind != OperationKind.OpenSession && !IsWriteOf(in operation)) return false;
        }
        return true;
    }

    /// <summary>Whether a batch of reads asks for no other rows.</summary>
    public static bool AreAllRead(ReadOnlySpan<byte> batch, StoreLimits limits)
    {
        if (!ReadBatchReader.IsWellFormed(batch, limits, out _, out _)) return false;
        for (var reads = new ReadBatchReader(batch); reads.MoveNext();)
            if (!IsReadOf(in reads)) return false;
        return true;
    }
}
