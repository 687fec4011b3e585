using System.Globalization;

namespace Orleans.Raft.Extensions;

/// <summary>The version of a record. The default value means that the record is missing.</summary>
/// <param name="HasChunks">Whether the next write must delete this version's chunks. If false, that write does not need
/// to read the old row.</param>
internal readonly record struct RecordVersion(long Number, bool HasChunks)
{
    /// <summary>Whether the record is cleared, and its empty row may go. A missing row then stands for it.</summary>
    public bool IsFleeting { get; init; }

    /// <summary>The version as an ETag; null for a missing record.</summary>
    public string? ETag => Number == 0 ? null
        : HasChunks ? $"{Number}+" : IsFleeting ? $"{Number}~" : $"{Number}";

    /// <summary>Parses an ETag. Any other text gives a version that no record has.</summary>
    public static RecordVersion Parse(string? etag)
    {
        if (string.IsNullOrEmpty(etag)) return default;
        ReadOnlySpan<char> version = etag;
        bool hasChunks = version.EndsWith('+'), isFleeting = version.EndsWith('~');
        return long.TryParse(hasChunks || isFleeting ? version[..^1] : version, NumberStyles.None, null, out long number)
            && number > 0
            ? new RecordVersion(number, hasChunks) { IsFleeting = isFleeting }
            : new RecordVersion(long.MaxValue, HasChunks: false);
    }
}
