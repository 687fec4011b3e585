using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What an operation does. Stored and sent as one byte; 0 is not a kind.</summary>
internal enum OperationKind : byte
{
    Put = 1,
    Append = 2,
    Delete = 3,
    CompareAndSet = 4,
    Batch = 5,

    /// <summary>Opens a session. The operation itself has no session.</summary>
    OpenSession = 6,

    /// <summary>Advances the group's time. It has no session.</summary>
    AdvanceTime = 7,

    /// <summary>
    /// Gives the upper part of the range to a new group. It has no session and is alone in its batch.
    /// </summary>
    Split = 8,

    /// <summary>
    /// Stops the source of a merge from serving until it is thawed. Like all merge steps, it has no session and is
    /// alone in its batch.
    /// </summary>
    Freeze = 9,

    /// <summary>A merge step: stores a chunk of the frozen source's content in the target.</summary>
    Absorb = 10,

    /// <summary>A merge step: the target takes ownership of the absorbed content.</summary>
    TakeOver = 11,

    /// <summary>A merge step: the target gives this merge up for good.</summary>
    Abandon = 12,

    /// <summary>A merge step: the source serves again after the merge was abandoned.</summary>
    Thaw = 13,

    /// <summary>
    /// Writes that are applied if conditions hold. This and all later kinds need <see cref="FeatureLevel.Versions"/>.
    /// </summary>
    Transaction = 14,

    /// <summary>Removes expired rows. It has no session.</summary>
    Expire = 15,

    /// <summary>Checks the conditions of one part of a transaction over several groups, and locks its keys.</summary>
    Prepare = 16,

    /// <summary>
    /// Decides a transaction whose other parts are prepared, by applying its first part. If this part's
    /// conditions hold, the whole transaction is committed.
    /// </summary>
    Decide = 17,

    /// <summary>Applies or drops the prepared writes of a transaction, and unlocks its keys.</summary>
    Finish = 18,

    /// <summary>Removes the commit record of a transaction whose parts are all finished.</summary>
    Forget = 19,

    /// <summary>Asks the deciding group whether a transaction has committed. The answer is Ok if it has, and NotFound
    /// if it never will.</summary>
    Resolve = 20,

    /// <summary>
    /// Tells all replicas to keep an image of their state at this entry, or does what another
    /// <see cref="NoteKind"/> says. It changes no row, has no session and is alone in its batch.
    /// </summary>
    Note = 21,

    /// <summary>Writes rows of a backup with their versions.</summary>
    Load = 22,

    /// <summary>Makes the versions of later writes higher than a given one.</summary>
    RaiseVersions = 23,

    /// <summary>
    /// Removes all rows of a range, which the group must own. It needs <see cref="FeatureLevel.Ranges"/>.
    /// </summary>
    DeleteRange = 24,

    /// <summary>
    /// Like <see cref="Load"/>, but without effect once the group's versions have passed the base version by
    /// <see cref="Operation.RestoreVersions"/>. It needs <see cref="FeatureLevel.Ranges"/>.
    /// </summary>
    LoadUnlessEnded = 25,

    /// <summary>
    /// Adds a row at the end of a queue, under a key that holds the row's version. It needs
    /// <see cref="FeatureLevel.Ranges"/>. From <see cref="FeatureLevel.EnqueueInTransaction"/> on, it can also be a write
    /// of a <see cref="Transaction"/> or a <see cref="Decide"/>.
    /// </summary>
    Enqueue = 26,

    /// <summary>
    /// Adds the rows of a backup in a range, except those that exist. The log holds only their checksum: each replica reads
    /// the backup itself. It has no session, is alone in its batch, and needs <see cref="FeatureLevel.Bulk"/>.
    /// </summary>
    Fill = 27,

    /// <summary>
    /// Stands for a prepare that must let earlier writes go first, and is answered as locked. Only the leader puts it
    /// into a batch. It needs <see cref="FeatureLevel.LockLine"/>.
    /// </summary>
    Yield = 28,
}

/// <summary>
/// The bytes of one operation. Made once and kept for retries; <see cref="CommandBatchWriter"/> puts a session header
/// before them each time they are sent. Limits are not checked here: <see cref="CommandBatchReader.IsWellFormed"/> does
/// that.
/// </summary>
internal static partial class Operation
{
    internal const OperationKind LastKind = OperationKind.Yield;
    internal const byte HasExpected = 1;
    internal const byte HasReplacement = 2;

    /// <inheritdoc cref="OperationKind.Yield"/>
    internal static ReadOnlySpan<byte> Yield => [(byte)OperationKind.Yield];

    /// <summary>Sets a key's value.</summary>
    public static byte[] Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        KeyAndValue(OperationKind.Put, family, key, value);

    /// <summary>Adds bytes at the end of a key's value; a missing key counts as empty.</summary>
    public static byte[] Append(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> suffix) =>
        KeyAndValue(OperationKind.Append, family, key, suffix);

    /// <summary>Adds a row at the end of a queue. The answer is <see cref="AnswerStatus.Committed"/>.</summary>
    /// <param name="lastKey">The queue's <see cref="QueueKeys.Last"/> key, by which the write finds its group.</param>
    internal static byte[] Enqueue(ColumnFamily family, ReadOnlySpan<byte> lastKey, ReadOnlySpan<byte> value) =>
        KeyAndValue(OperationKind.Enqueue, family, lastKey, value);

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public static byte[] Delete(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        ByteBuffer buffer = Start(OperationKind.Delete);
        buffer.Byte((byte)family);
        buffer.Block(key);
        return buffer.ToArray();
    }

    /// <summary>Replaces a value if it equals the expected value.</summary>
    /// <param name="expected">Null if the key must be missing.</param>
    /// <param name="replacement">Null to remove the key.</param>
    public static byte[] CompareAndSet(
        ColumnFamily family, ReadOnlySpan<byte> key, byte[]? expected, byte[]? replacement)
    {
        ByteBuffer buffer = Start(OperationKind.CompareAndSet);
        buffer.Byte((byte)family);
        buffer.Block(key);
        buffer.Byte((byte)((expected is null ? 0 : HasExpected) | (replacement is null ? 0 : HasReplacement)));
        if (expected is not null) buffer.Block(expected);
        if (replacement is not null) buffer.Block(replacement);
        return buffer.ToArray();
    }

    /// <summary>Encodes several writes that are applied atomically and in order.</summary>
    /// <exception cref="ArgumentException">There is no write.</exception>
    public static byte[] Batch(IReadOnlyList<WriteOperation> operations)
    {
        ArgumentNullException.ThrowIfNull(operations);
        if (operations.Count == 0) throw new ArgumentException("A batch needs at least one write.", nameof(operations));
        ByteBuffer buffer = Start(OperationKind.Batch);
        buffer.Varint((ulong)operations.Count);
        foreach (WriteOperation operation in operations)
        {
            buffer.Byte((byte)(operation.Value is null ? OperationKind.Delete : OperationKind.Put));
            buffer.Byte((byte)operation.Family);
            buffer.Block(operation.Key.Span);
            if (operation.Value is { } value) buffer.Block(value.Span);
        }
        return buffer.ToArray();
    }

    /// <summary>Opens a session.</summary>
    /// <param name="timeoutMilliseconds">
    /// How long the session survives without a write, measured in group time: 1 to
    /// <see cref="StoreLimits.SessionTimeoutMilliseconds"/>.
    /// </param>
    public static byte[] OpenSession(long timeoutMilliseconds) =>
        Number(OperationKind.OpenSession, timeoutMilliseconds);

    /// <summary>Advances the group's time. It has no effect if the group's time is already later.</summary>
    public static byte[] AdvanceTime(long groupTimeMilliseconds) =>
        Number(OperationKind.AdvanceTime, groupTimeMilliseconds);

    /// <summary>Gives the keys from <paramref name="key"/> on to a new group with replicas on the same nodes.</summary>
    /// <param name="expected">
    /// The versions that the group must have when this is applied; otherwise nothing changes.
    /// </param>
    /// <param name="key">Within the group's range and above its start.</param>
    /// <param name="child">A group id never used before.</param>
    /// <param name="replicas">The new group's replica ids, in the order of this group's replicas.</param>
    public static byte[] Split(
        GroupDescriptor expected, ReadOnlySpan<byte> key, GroupId child, IReadOnlyList<ReplicaId> replicas)
    {
        ArgumentNullException.ThrowIfNull(expected);
        ArgumentNullException.ThrowIfNull(replicas);
        ByteBuffer buffer = Start(OperationKind.Split);
        buffer.Varint(expected.RangeVersion);
        buffer.Varint(expected.ConfigVersion);
        buffer.Block(key);
        buffer.Varint(child.Value);
        buffer.Varint((ulong)replicas.Count);
        foreach (ReplicaId replica in replicas) buffer.Varint(replica.Value);
        return buffer.ToArray();
    }

    /// <summary>Whether an operation belongs to no session.</summary>
    internal static bool IsUnsessioned(OperationKind kind) =>
        kind is >= OperationKind.OpenSession and <= OperationKind.Thaw or OperationKind.Expire or OperationKind.Resolve
            or OperationKind.Note or OperationKind.Fill;

    /// <summary>
    /// Whether this is a kind of operation that nodes send, without a session, to resolve an overdue transaction.
    /// </summary>
    internal static bool IsResolving(OperationKind? kind) =>
        kind is OperationKind.Finish or OperationKind.Forget or OperationKind.Resolve;

    /// <summary>Whether an operation carries the conditions and writes of a transaction.</summary>
    internal static bool HasContent(OperationKind? kind) =>
        kind is OperationKind.Transaction or OperationKind.Prepare or OperationKind.Decide;

    /// <summary>The <see cref="FeatureLevel"/> that a group needs for an operation.</summary>
    internal static int LevelOf(OperationKind? kind) => kind switch
    {
        OperationKind.Yield => FeatureLevel.LockLine,
        OperationKind.Fill => FeatureLevel.Bulk,
        OperationKind.DeleteRange or OperationKind.LoadUnlessEnded or OperationKind.Enqueue => FeatureLevel.Ranges,
        >= OperationKind.Transaction => FeatureLevel.Versions,
        _ => 0,
    };

    /// <summary>An operation's kind, from its first byte; null if it is empty or the kind is unknown.</summary>
    public static OperationKind? KindOf(ReadOnlySpan<byte> operation) =>
        !operation.IsEmpty && operation[0] is >= (byte)OperationKind.Put and <= (byte)LastKind
            ? (OperationKind)operation[0]
            : null;

    private static byte[] KeyAndValue(
        OperationKind kind, ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        int length = 2 + ByteBuffer.VarintLength((ulong)key.Length) + key.Length
            + ByteBuffer.VarintLength((ulong)value.Length) + value.Length;
        byte[] bytes = GC.AllocateUninitializedArray<byte>(length);
        bytes[0] = (byte)kind;
        bytes[1] = (byte)family;
        int at = WriteBlock(bytes, 2, key);
        WriteBlock(bytes, at, value);
        return bytes;
    }

    private static int WriteBlock(byte[] target, int at, ReadOnlySpan<byte> block)
    {
        uint length = (uint)block.Length;
        for (; length >= 0x80; length >>= 7) target[at++] = (byte)(length | 0x80);
        target[at++] = (byte)length;
        block.CopyTo(target.AsSpan(at));
        return at + block.Length;
    }

    private static byte[] Number(OperationKind kind, long number)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(number);
        ByteBuffer buffer = Start(kind);
        buffer.Varint((ulong)number);
        return buffer.ToArray();
    }

    private static ByteBuffer Start(OperationKind kind, int capacity = 256)
    {
        var buffer = new ByteBuffer(capacity);
        buffer.Byte((byte)kind);
        return buffer;
    }
}
