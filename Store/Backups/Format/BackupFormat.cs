using System.Text.Json;
using System.Text.Json.Serialization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>The layout of a backup file. <see cref="Encryption"/> may be wrapped around it.</summary>
/// <remarks>
/// Numbers are little-endian. The layout below gives each field's size in bytes. A block's checksum is the CRC-32C of
/// the file up to that point, excluding earlier checksums, so it also detects missing or swapped blocks.
/// <code>
/// file  = magic 8, version 4, block with the head, block with rows*, block without content
/// block = packed length 4, length 4, Zstandard frame, checksum 4
/// </code>
/// </remarks>
internal static class BackupFormat
{
    public const int FirstVersion = 1;

    /// <summary>The version of files that have <see cref="BackupHead.Sections"/>.</summary>
    public const int SectionsVersion = 2;

    /// <summary>The version of files that have <see cref="BackupHead.Log"/>. An older program must not restore a log's full
    /// backup without its later segments.</summary>
    public const int LogVersion = 3;

    public const int LengthsBytes = 8;
    public const int ChecksumBytes = 4;

    /// <summary>The target size of a block. A block ends after the row that brings it to this size.</summary>
    public const int BlockBytes = 64 << 10;

    /// <summary>
    /// Large enough for a full block plus the largest row that any cluster allows, compressed or not.
    /// </summary>
    public const int MaxBlockBytes = 65 << 20;

    /// <summary>Chains are limited because a restore keeps a few blocks of each of their files in memory.</summary>
    public const int MaxChainLength = 200;

    /// <summary>The last block without its checksum: the two lengths, and an empty Zstandard frame.</summary>
    public static ReadOnlySpan<byte> EndBlock => [9, 0, 0, 0, 0, 0, 0, 0, 0x28, 0xB5, 0x2F, 0xFD, 0x20, 0, 1, 0, 0];

    public static ReadOnlySpan<byte> Magic => "ORAFTBAK"u8;
}

/// <summary>The first block of a backup, stored as JSON.</summary>
/// <param name="Since">The earlier backup that this incremental backup builds on; null in a full backup.</param>
/// <param name="SincePath">The path of the earlier backup at the time this one was taken.</param>
internal sealed record BackupHead(Guid Id, DateTimeOffset Moment, long HighestVersion, Guid? Since, string? SincePath)
{
    /// <summary>The <see cref="ClusterImage.Id"/>; null in a file of version 0.2.0.</summary>
    public ulong? Image { get; init; }

    /// <summary>The store that wrote the backup; null if that has never had scheduled backups.</summary>
    public Guid? Store { get; init; }

    /// <summary>The backup from which that store was restored at its start; null if there is none.</summary>
    public Guid? RestoredFrom { get; init; }

    /// <summary>
    /// What becomes of the earlier backup's rows. If null they all stay, unless this file names them.
    /// </summary>
    public IReadOnlyList<BackupSection>? Sections { get; init; }

    /// <summary>Null unless the file belongs to a continuous backup.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LogStamp? Log { get; init; }

    /// <summary>Null unless a silo of version 0.5.0 or later has written the file.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public FileSignature? Signature { get; init; }

    [JsonIgnore]
    public int FormatVersion => Log is not null ? BackupFormat.LogVersion
        : Sections is null ? BackupFormat.FirstVersion
        : BackupFormat.SectionsVersion;

    /// <exception cref="JsonException">The bytes are not a valid backup header.</exception>
    public static BackupHead Decode(ReadOnlySpan<byte> bytes)
    {
        BackupHead head = JsonSerializer.Deserialize(bytes, BackupJson.Default.BackupHead)
            ?? throw new JsonException("it has no header");
        if (head.Log is { IsSound: false }) throw new JsonException("its position in the archive is malformed");
        if (head.Sections is not { } sections) return head;
        bool areSound = sections is [{ Start.IsEmpty: true }, ..]
            && sections.All(section => section is { PassedMilliseconds: null or (>= 0 and < 1L << 50) })
            && sections.Zip(sections.Skip(1)).All(two =>
                two.First.Start.Span.SequenceCompareTo(two.Second.Start.Span) < 0);
        return areSound ? head : throw new JsonException("its sections are malformed");
    }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, BackupJson.Default.BackupHead);
}

/// <summary>Tells a store's own files from those of a copy of its disks, which has the same identity.</summary>
/// <param name="Writer">A random number of the silo's process.</param>
/// <param name="Number">Counts the files of the store.</param>
internal readonly record struct FileSignature(ulong Writer, long Number, Guid File);

/// <summary>The cut of a continuous backup up to which a file reaches.</summary>
/// <param name="Position">The number of the cut. Only this orders a log, never a time or a version.</param>
/// <param name="AgeMilliseconds">For how long silos had been shipping. No wrong clock changes that.</param>
/// <param name="Era">How often a clock has jumped back so far. Within an era, the dates rise.</param>
internal sealed record LogStamp(long Position, long AgeMilliseconds, int Era)
{
    public const long MostPosition = 999_999_999_999;

    /// <summary>What the next cut builds on. Merged files lack this.</summary>
    public GroupMark[]? Marks { get; init; }

    /// <summary>Whether the store was sealed, so that it has acknowledged no later write.</summary>
    public bool IsSealed { get; init; }

    /// <summary>Set in the last segment of a log: the standby that was promoted.</summary>
    public Guid? Successor { get; init; }

    [JsonIgnore]
    public bool IsSound => Position is >= 0 and <= MostPosition && AgeMilliseconds is >= 0 and < 1L << 50 && Era is >= 0 and < 1 << 20
        && (Marks is null || (Marks.All(mark => mark?.Start is not null) && Marks.DistinctBy(mark => mark.Group).Count() == Marks.Length));
}

[JsonSerializable(typeof(BackupHead))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true)]
internal sealed partial class BackupJson : JsonSerializerContext;
