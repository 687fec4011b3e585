namespace Orleans.Raft.KeyValue;

/// <summary>
/// One answer, copied out of a reply. Computed becomes Committed with content, and OutOfBounds Conflict with content.
/// </summary>
/// <param name="Version">Set for Committed, Conflict, Row and Aborted. For Counted it holds the rows.</param>
internal readonly record struct OperationAnswer(
    AnswerStatus Status, byte[]? Content = null, SessionId Session = default, KeyValueEntry[]? Page = null,
    bool HasMore = false, GroupDescriptor? Descriptor = null, FoundVersion Version = default)
{
    public ReadOnlyMemory<byte>? Value => Content is null
        ? default(ReadOnlyMemory<byte>?)
        : new ReadOnlyMemory<byte>(Content);

    public KeyValueEntry[] Rows => Page ?? [];

    /// <summary>All answers of a reply, in order.</summary>
    /// <exception cref="InvalidDataException">The bytes are malformed or have an unknown version.</exception>
    public static OperationAnswer[] ReadAll(ReadOnlySpan<byte> answers)
    {
        var reader = new AnswerBatchReader(answers);
        var read = new OperationAnswer[reader.Count];
        for (int i = 0; reader.MoveNext(); i++)
        {
            read[i] = reader.Status switch
            {
                AnswerStatus.SessionOpened => new OperationAnswer(reader.Status, Session: reader.Session),
                AnswerStatus.Page =>
                    new OperationAnswer(reader.Status, Page: ReadPage(reader.Rows), HasMore: reader.More),
                AnswerStatus.WrongRange => new OperationAnswer(reader.Status, Descriptor: reader.Descriptor),
                AnswerStatus.Committed or AnswerStatus.Conflict or AnswerStatus.Aborted =>
                    new OperationAnswer(reader.Status, Version: reader.Version),
                AnswerStatus.Counted =>
                    new OperationAnswer(reader.Status, reader.NextKey.ToArray(), Version: new(reader.CountedRows)),
                AnswerStatus.Computed => new OperationAnswer(AnswerStatus.Committed, reader.Value.ToArray(), Version: reader.Version),
                AnswerStatus.OutOfBounds =>
                    new OperationAnswer(AnswerStatus.Conflict, reader.Value.ToArray(), Version: reader.Version),
                AnswerStatus.Row => new OperationAnswer(reader.Status, reader.Value.ToArray(), Version: reader.Version),
                _ => new OperationAnswer(reader.Status, reader.HasValue ? reader.Value.ToArray() : null),
            };
        }
        return read;
    }

    private static KeyValueEntry[] ReadPage(PageReader page)
    {
        var rows = new KeyValueEntry[page.Count];
        for (int i = 0; page.MoveNext(); i++) rows[i] = new KeyValueEntry(page.Key.ToArray(), page.Value.ToArray());
        return rows;
    }
}
