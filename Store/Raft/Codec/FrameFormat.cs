namespace Orleans.Raft.Core;

/// <summary>The result of reading a frame, or one message in it.</summary>
internal enum FrameStatus
{
    Ok,

    /// <summary>The bytes end too early.</summary>
    Truncated,

    /// <summary>The bytes do not begin with a frame's magic number.</summary>
    UnknownMagic,

    /// <summary>Written by a newer program.</summary>
    UnknownVersion,

    /// <summary>The bytes were corrupted in transit.</summary>
    BadChecksum,

    /// <summary>A message type this program does not know.</summary>
    UnknownType,

    /// <summary>The checksum is right, but the content is invalid.</summary>
    Malformed,
}

/// <summary>
/// The bytes of a frame. All integers little-endian; "varint" is LEB128 of at most ten bytes.
/// <code>
/// frame   = magic u32, version u8, cluster 16, from store 16, to store 16, CRC-32C of these u32, message*
/// message = length of body u32, low half of the CRC-32C of length u16, CRC-32C of body u32, body
/// body    = type u8, version u8, group, from, to, term varint, then the type's fields
/// entries = count varint, then per entry: term delta varint, kind u8, payload length varint, payload;
///           their indexes follow from the previous entry's
/// </code>
/// Version 2 of AppendEntries has a configuration among its entries. Version 2 of InstallSnapshot has one after the
/// entry id, as a varint length and the bytes. Everything else is version 1, so that older programs understand it. The
/// length has its own checksum, so the rest of a frame can be read after a damaged message.
/// </summary>
internal static class FrameFormat
{
    public const uint Magic = 0x5246_524F; // "ORFR"
    public const byte Version = 1;
    public const byte MessageVersion = 1;
    public const byte ConfigurationVersion = 2;
    public const int HeaderBytes = 4 + 1 + 16 + 16 + 16 + 4;
    public const int MessageHeaderBytes = 4 + 2 + 4;

    // An entry's term, kind and length each take at least one byte.
    public const int EntryBytesMin = 3;

    public static ushort LengthCheck(ReadOnlySpan<byte> length) => (ushort)Crc32C.Compute(length);
}

/// <summary>The type byte of a message. A number is never reused for another type.</summary>
internal enum MessageType : byte
{
    PreVote = 1,
    PreVoteReply = 2,
    RequestVote = 3,
    RequestVoteReply = 4,
    AppendEntries = 5,
    AppendEntriesReply = 6,
    AppendEntriesRejection = 7,
    Heartbeat = 8,
    HeartbeatReply = 9,
    TimeoutNow = 10,
    ReadIndexRequest = 11,
    ReadIndexReply = 12,
    InstallSnapshot = 13,
    SnapshotChunk = 14,
    SnapshotChunkReply = 15,
    ReplicaRemoved = 16,
    FallSilent = 17,
    FallenSilent = 18,
    ReplicaDigest = 19,
    SnapshotIndex = 20,
}
