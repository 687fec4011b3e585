using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The layout of a snapshot's content. A group that counts versions is written in version 4. Any other is written in
/// version 3, which older programs read.
/// </summary>
/// <remarks>
/// Numbers are little-endian, and each field name below is followed by its size in bytes. A block is a varint length
/// followed by that many bytes. Only version 4 has the parts in square brackets.
/// <code>
/// content  = magic 4, version 4, head length 4, head, chunk*, session* (by id), family*, [open], end magic 4
/// head     = descriptor block, limits block, term 8, index 8, group time 8, next session 4, session count 4,
///            expired count 4, expired*, merges, [level block, last version 8, sealed 1 if it is]
/// expired  = group 4, its newest expired session 4
/// merges   = last merge 8, outcome 1,
///            is frozen 1 (if so: merge 8, target 4),
///            has incoming 1 (if so: merge 8, source block, total length 4, checksum 4, chunk count 4)
/// chunk    = length 4, bytes
/// session  = id 8, timeout 8, last use 8, first unacknowledged 8, group of last use 4, answer count 4, answer*
/// answer   = offset from first 4, status 1, has value 1, value length 4, [version 8, detail 4], value
/// family   = family 1, row count 8, row* (by key)
/// row      = key length 4, value length 4, [version 8, deadline 8 if the value length's top bit is set], key, value
/// open     = abort counter 8, transaction count 4, then for each: length 4, the bytes of OpenTransaction.Write
/// </code>
/// </remarks>
/// <param name="Version">The format version of the content.</param>
internal sealed record SnapshotFormat(uint Version)
{
    /// <summary>Only the head of a sealed group ends with this byte.</summary>
    public const byte Sealed = 1;

    public const uint Magic = 0x5347524F;
    public const uint EndMagic = 0x454E4F44;

    public const int PreambleBytes = 12;
    public const int MaxHeadBytes = 1 << 20;
    public const int PartBytes = 4;

    /// <summary>The size of the head without descriptor, limits, expired sessions and an unfinished merge.</summary>
    public const int HeadNumbersBytes = 47;
    public const int ForgottenBytes = 8;

    /// <summary>
    /// The maximum number of expired-session entries. It keeps the snapshot's head far below its size limit.
    /// </summary>
    public const int MaxForgotten = 65_536;
    public const int SessionBytes = 40;
    public const int FamilyBytes = 9;
    public const int VersionBytes = 8;
    public const int DeadlineBytes = 8;
    public const int TransactionsBytes = 12;
    public const int EndBytes = 4;

    /// <summary>The size of a row with a version and a deadline, without key and value.</summary>
    public const int MostRowBytes = 24;

    /// <summary>This bit is set in a value's length if the row has a deadline.</summary>
    public const uint HasDeadline = 1U << 31;

    private static readonly SnapshotFormat WithoutVersions = new(3);
    private static readonly SnapshotFormat WithVersions = new(4);

    public bool HasVersions => Version >= WithVersions.Version;

    /// <summary>The size of a kept answer without its value.</summary>
    public int KeptBytes => HasVersions ? 22 : 10;

    /// <summary>The size of a row without key, value and deadline.</summary>
    public int RowBytes => HasVersions ? 16 : 8;

    /// <summary>The format in which a group of this level is written.</summary>
    public static SnapshotFormat For(FeatureLevel level) =>
        level.Number >= FeatureLevel.Versions ? WithVersions : WithoutVersions;

    /// <exception cref="InvalidDataException">This program does not support the format version.</exception>
    public static SnapshotFormat Of(uint version) => version switch
    {
        3 => WithoutVersions,
        4 => WithVersions,
        _ => throw new InvalidDataException($"The snapshot has version {version}; this program understands "
            + $"{WithoutVersions.Version} and {WithVersions.Version} only. "
            + "Start a program of the version that wrote it."),
    };
}
