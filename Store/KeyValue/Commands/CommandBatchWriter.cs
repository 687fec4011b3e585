namespace Orleans.Raft.KeyValue;

/// <summary>
/// Writes the payload of a Raft entry: commands, each an operation with its session header. Reusable. The payload
/// starts with a version byte and the number of commands. Each command starts with its session, or 0 if it has none. A
/// command with a session then has its sequence number and the first unacknowledged one. The operation's length and
/// bytes come last.
/// </summary>
internal sealed class CommandBatchWriter
{
    private readonly ByteBuffer _buffer;

    public CommandBatchWriter()
        : this(commandBytes: 256)
    {
    }

    /// <param name="commandBytes">The length of all commands. If it is exact, <see cref="Finish"/> need not copy them.</param>
    internal CommandBatchWriter(int commandBytes)
    {
        _buffer = new ByteBuffer(BatchPrefix.Bytes + commandBytes);
        Reset();
    }

    /// <summary>Commands so far.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes so far.</summary>
    public int Length => _buffer.Length;

    /// <summary>Starts an empty batch.</summary>
    public void Reset()
    {
        BatchPrefix.Start(_buffer);
        Count = 0;
    }

    /// <summary>Adds a write of a session.</summary>
    /// <param name="sequence">1 for the first write of a session; the same again for every retry.</param>
    /// <param name="firstUnacknowledged">The client has the answers of all lower sequence numbers.</param>
    public void Add(SessionId session, ulong sequence, ulong firstUnacknowledged, ReadOnlySpan<byte> operation)
    {
        if (session.IsNone) throw new ArgumentException("A write needs a session.", nameof(session));
        _buffer.Varint(session.Value);
        _buffer.Varint(sequence);
        _buffer.Varint(firstUnacknowledged);
        _buffer.Block(operation);
        Count++;
    }

    /// <summary>Adds an operation that belongs to no session, such as OpenSession or AdvanceTime.</summary>
    public void AddUnsessioned(ReadOnlySpan<byte> operation)
    {
        _buffer.Varint(0);
        _buffer.Block(operation);
        Count++;
    }

    /// <summary>Adds an operation under the session and the numbers of another batch's command.</summary>
    internal void AddAs(in CommandBatchReader command, ReadOnlySpan<byte> operation)
    {
        if (command.Session.IsNone) AddUnsessioned(operation);
        else Add(command.Session, command.Sequence, command.FirstUnacknowledged, operation);
    }

    /// <summary>Adds all commands of another batch, one that <see cref="CommandBatchReader.IsWellFormed"/>
    /// accepted.</summary>
    /// <exception cref="ArgumentException">The batch's header is invalid; nothing was added.</exception>
    public void AddAll(ReadOnlySpan<byte> otherBatch) => Count += BatchPrefix.AppendItems(_buffer, otherBatch);

    /// <summary>Copies the batch into a new array.</summary>
    public byte[] ToArray()
    {
        BatchPrefix.SetCount(_buffer, Count);
        return _buffer.ToArray();
    }

    /// <summary>How many bytes <see cref="Add"/> writes.</summary>
    internal static int LengthOf(SessionId session, ulong sequence, ulong firstUnacknowledged, int operationBytes) =>
        ByteBuffer.VarintLength(session.Value) + ByteBuffer.VarintLength(sequence) + ByteBuffer.VarintLength(firstUnacknowledged)
        + ByteBuffer.VarintLength((ulong)operationBytes) + operationBytes;

    /// <summary>Returns the batch, and ends this writer's use.</summary>
    internal byte[] Finish()
    {
        BatchPrefix.SetCount(_buffer, Count);
        return _buffer.Finish();
    }
}
