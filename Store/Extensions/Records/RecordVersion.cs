using System.Globalization;

namespace Orleans.Raft.Extensions;

/// <summary>The version of a record. The default value means that the record is missing.</summary>
/// <param name="HasChunks">Whether the next write must delete this version's chunks. If false, that write does not need
/// to read the old row.</param>
internal readonly record struct RecordVersion(long Number, bool HasChunks)
{
    /// <summary>The stamp of a state's row, if that has its key of version 0.2.0 and may move.</summary>
    public long? OldStamp { get; init; }

    /// <summary>Whether the record is cleared, and its empty row may go. A missing row then stands for it.</summary>
    public bool IsFleeting { get; init; }

    /// <summary>The version as an ETag; null for a missing record.</summary>
    public string? ETag => Number == 0 ? null
        : OldStamp is { } stamp ? $"{Number}{(HasChunks ? "+" : "")}@{stamp:x}"
        : HasChunks ? $"{Number}+" : IsFleeting ? $"{Number}~" : $"{Number}";

    /// <summary>Parses an ETag. Any other text gives a version that no record has.</summary>
    public static RecordVersion Parse(string? etag)
    {
        if (string.IsNullOrEmpty(etag)) return default;
        int at = etag.IndexOf('@');
        ReadOnlySpan<char> version = at < 0 ? etag : etag.AsSpan(..at);
        bool hasChunks = version.EndsWith('+'), isFleeting = version.EndsWith('~');
        long stamp = 0;
        return long.TryParse(hasChunks || isFleeting ? version[..^1] : version, NumberStyles.None, null, out long number)
            && number > 0
            && (at < 0 || long.TryParse(etag.AsSpan(at + 1), NumberStyles.AllowHexSpecifier, null, out stamp))
            ? new RecordVersion(number, hasChunks) { OldStamp = at < 0 ? null : stamp, IsFleeting = isFleeting }
            : new RecordVersion(long.MaxValue, HasChunks: false);
    }
}
