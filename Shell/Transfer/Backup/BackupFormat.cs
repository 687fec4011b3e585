using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.Shell;

/// <summary>The layout of a backup file.</summary>
/// <remarks>
/// Numbers are little-endian, with their size in bytes. A block's checksum is the CRC-32C of the file up to there,
/// without earlier checksums, so blocks cannot be lost or swapped either.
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

    /// <summary>A block ends with the row that reaches this size.</summary>
    public const int BlockBytes = 64 << 10;

    /// <summary>Holds a full block and the largest row that any cluster allows, packed or not.</summary>
    public const int MaxBlockBytes = 65 << 20;

    public static ReadOnlySpan<byte> Magic => "ORAFTBAK"u8;
}

/// <summary>The first block of a backup, stored as JSON.</summary>
/// <param name="Since">The backup whose changes this one holds; null in a full backup.</param>
/// <param name="SincePath">Where that backup was when this one was taken.</param>
internal sealed record BackupHead(Guid Id, DateTimeOffset Moment, long HighestVersion, Guid? Since, string? SincePath)
{
    /// <exception cref="JsonException">The bytes are no head.</exception>
    public static BackupHead Decode(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, BackupJson.Default.BackupHead) ?? throw new JsonException("it has no head");

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, BackupJson.Default.BackupHead);
}

[JsonSerializable(typeof(BackupHead))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true)]
internal sealed partial class BackupJson : JsonSerializerContext;
