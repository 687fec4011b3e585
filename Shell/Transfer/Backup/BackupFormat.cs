using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.Shell;

/// <summary>The layout of a backup file.</summary>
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
    public const int Version = 1;
    public const int LengthsBytes = 8;
    public const int ChecksumBytes = 4;

    /// <summary>The target size of a block. A block ends after the row that brings it to this size.</summary>
    public const int BlockBytes = 64 << 10;

    /// <summary>
    /// Large enough for a full block plus the largest row that any cluster allows, compressed or not.
    /// </summary>
    public const int MaxBlockBytes = 65 << 20;

    public static ReadOnlySpan<byte> Magic => "ORAFTBAK"u8;
}

/// <summary>The first block of a backup, stored as JSON.</summary>
/// <param name="Since">The earlier backup that this incremental backup builds on; null in a full backup.</param>
/// <param name="SincePath">The path of the earlier backup at the time this one was taken.</param>
internal sealed record BackupHead(Guid Id, DateTimeOffset Moment, long HighestVersion, Guid? Since, string? SincePath)
{
    /// <exception cref="JsonException">The bytes are not a valid backup header.</exception>
    public static BackupHead Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, BackupJson.Default.BackupHead) ?? throw new JsonException("it has no header");

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, BackupJson.Default.BackupHead);
}

[JsonSerializable(typeof(BackupHead))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true)]
internal sealed partial class BackupJson : JsonSerializerContext;
