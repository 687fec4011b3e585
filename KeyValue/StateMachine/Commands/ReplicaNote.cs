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
}

/// <summary>The content of <see cref="OperationKind.Note"/>.</summary>
internal readonly record struct ReplicaNote(NoteKind Kind, ulong Image = 0)
{
    /// <summary>Reads the fields after the operation's kind byte.</summary>
    public static bool TryRead(scoped ref ByteReader reader, out ReplicaNote note)
    {
        bool read = reader.TryByte(out byte kind) & reader.TryUInt64(out ulong image);
        note = new ReplicaNote((NoteKind)kind, image);
        return read && Enum.IsDefined(note.Kind);
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)OperationKind.Note);
        buffer.Byte((byte)Kind);
        buffer.UInt64(Image);
        return buffer.ToArray();
    }
}
