using System.Buffers.Binary;

namespace Orleans.Raft.KeyValue;

/// <summary>What a <see cref="ReplicaNote"/> asks of every replica. Stored and sent as one byte.</summary>
internal enum NoteKind : byte
{
    /// <summary>Keep an image of the state as it is at this entry.</summary>
    Pin = 1,

    /// <summary>Keep a pinned image for longer.</summary>
    Keep = 2,

    Drop = 3,

    /// <summary>Compute the digest of the state at this entry, and compare it with the other replicas'.</summary>
    Compare = 4,

    /// <summary>Asks for nothing. Like any entry, it tells the followers that the earlier ones are committed.</summary>
    Empty = 5,

    /// <summary>Track how the totals change from a key on. The content is that key.</summary>
    BeginCount = 6,

    /// <summary>The content is the totals of those rows as they were at the <see cref="BeginCount"/> note.</summary>
    Counted = 7,

    /// <summary>
    /// Like <see cref="Pin"/>, for continuous backups. The content is the id of the image that was shipped last.
    /// </summary>
    Mark = 8,

    /// <summary>Seals the group. No other note changes the state.</summary>
    Seal = 9,

    /// <summary>
    /// From level 5: the latest changes of a merge's source, which the target keeps for watchers. The id is that of the
    /// merge, and the content a <see cref="WatchReply"/> whose version is that before the first change.
    /// </summary>
    MergedChanges = 10,
}

/// <summary>The content of <see cref="OperationKind.Note"/>.</summary>
/// <param name="Image">The id of the image, or of the count.</param>
internal readonly record struct ReplicaNote(NoteKind Kind, ulong Image = 0)
{
    /// <summary>Only the kinds from <see cref="NoteKind.BeginCount"/> on have one.</summary>
    public ReadOnlyMemory<byte> Content { get; init; }

    /// <summary>The content of a <see cref="NoteKind.Mark"/>.</summary>
    public ulong Shipped => BinaryPrimitives.TryReadUInt64LittleEndian(Content.Span, out ulong image) ? image : 0;

    public static ReplicaNote Mark(ulong image, ulong shipped)
    {
        byte[] content = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(content, shipped);
        return new ReplicaNote(NoteKind.Mark, image) { Content = content };
    }

    /// <summary>Reads the fields after the operation's kind byte.</summary>
    public static bool TryRead(scoped ref ByteReader reader, out ReplicaNote note)
    {
        bool read = reader.TryByte(out byte kind) & reader.TryUInt64(out ulong image);
        ReadOnlySpan<byte> content = default;
        read = read && (kind < (byte)NoteKind.BeginCount || reader.TryBlock(out content));
        note = new ReplicaNote((NoteKind)kind, image) { Content = content.ToArray() };
        return read && Enum.IsDefined(note.Kind);
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)OperationKind.Note);
        buffer.Byte((byte)Kind);
        buffer.UInt64(Image);
        if (Kind >= NoteKind.BeginCount) buffer.Block(Content.Span);
        return buffer.ToArray();
    }
}
