using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Raft.Backups;

/// <summary>What a destination knows about the timeline of one store.</summary>
/// <param name="Relatives">The other stores here that are known to share a part of its timeline.</param>
internal sealed record LineageRecord(Guid[] Relatives)
{
    /// <summary>Null if the store began empty, or before version 0.5.0.</summary>
    public StoreOrigin? Origin { get; init; }

    /// <summary>A store that still runs removes a successor that was not promoted.</summary>
    public Succession? Successor { get; init; }

    /// <summary>Whether a restore waits to hear if the store runs.</summary>
    public bool IsAsked { get; init; }

    /// <summary>How often the store has said that it runs.</summary>
    public long Answers { get; init; }

    /// <summary>Makes the store and its standbys look at the relatives.</summary>
    public bool IsContested { get; init; }

    /// <summary>Null if the bytes are not such a record.</summary>
    public static LineageRecord? Decode(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, LineageJson.Default.LineageRecord);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Encode() => JsonSerializer.SerializeToUtf8Bytes(this, LineageJson.Default.LineageRecord);

    public LineageRecord With(Guid relative) =>
        Relatives.Contains(relative) ? this : this with { Relatives = [.. Relatives, relative] };

    public LineageRecord With(Succession successor) => With(successor.Store) with { Successor = successor, IsAsked = false };
}

/// <summary>Where a store's first rows came from.</summary>
/// <param name="Ancestors">The nearest comes first.</param>
/// <param name="Replaces">How many of the first ancestors it has replaced. It is only a copy of the others.</param>
internal sealed record StoreOrigin(Guid[] Ancestors, int Replaces)
{
    /// <summary>The backup that it was restored from, which stands in until it has one of its own.</summary>
    public Guid? Backup { get; init; }

    /// <summary>Set from a promotion on, to tell the promoted cluster from the one that it has replaced.</summary>
    public string? Seeds { get; init; }

    /// <summary>The value of <see cref="Seeds"/> if the replaced cluster has the same. It matches neither cluster.</summary>
    public static string Shared(string seeds) => $"shared {seeds}";

    /// <summary>The next value of <see cref="Seeds"/>. Shared seeds stay marked until they change.</summary>
    public static string Renew(string? recorded, string seeds) => recorded == Shared(seeds) ? Shared(seeds) : seeds;

    /// <summary>The origin of a store's successor.</summary>
    public static StoreOrigin After(Guid store, StoreOrigin? origin) =>
        new([store, .. origin?.Ancestors ?? []], (origin?.Replaces ?? 0) + 1);
}

/// <summary>Names the store that has replaced another.</summary>
/// <param name="End">Any later file shows that the replaced store has run again.</param>
internal sealed record Succession(Guid Store, bool IsPromotion, FolderEnd End);

/// <summary>The last position of a store's log, and the next one of its scheduled backups.</summary>
internal sealed record FolderEnd(long Log, long Scheduled)
{
    public bool IsAfter(FolderEnd other) => Log > other.Log || Scheduled > other.Scheduled;
}

[JsonSerializable(typeof(LineageRecord))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class LineageJson : JsonSerializerContext;
