using System.Security.Cryptography;

namespace Orleans.Raft.Extensions;

/// <summary>
/// What one commit stores in all its states. After a failed commit the grain may undo its change in any of them, so
/// staged events and reminders go only with a commit that repeats the whole.
/// </summary>
/// <param name="states">Each state's key, value (null for a clear) and unique values. They are read only after a
/// failure.</param>
internal sealed class CommitContent(
    IEnumerable<(byte[] Key, ReadOnlyMemory<byte>? Value, IEnumerable<byte[]> Claims)> states)
{
    /// <summary>For a commit that failed before its states were serialized. No commit repeats it.</summary>
    public static readonly CommitContent Unknown = new([]);

    private byte[] Values => field ??= [.. states.SelectMany(state =>
        SHA256.HashData([.. state.Key, 0, .. state.Value is { } value ? SHA256.HashData(value.Span) : []]))];

    private byte[] Claims => field ??= [.. states.SelectMany(state =>
        SHA256.HashData([.. state.Key, 1, .. state.Claims.SelectMany(SHA256.HashData)]))];

    /// <summary>Has a hash for each state.</summary>
    /// <param name="isRefused">Whether a unique index has refused the commit. While the states keep their unique
    /// values, the grain has then undone nothing.</param>
    public byte[] Fingerprint(bool isRefused) => isRefused ? Claims : Values;

    /// <summary>Whether this commit has all states of a failed one, as they were. It may have more.</summary>
    public bool Repeats(byte[] fingerprint) => fingerprint is not [] && fingerprint.Chunk(SHA256.HashSizeInBytes)
        .All(hash => Has(Values, hash) || Has(Claims, hash));

    private static bool Has(byte[] hashes, byte[] hash) =>
        hashes.Chunk(SHA256.HashSizeInBytes).Any(own => own.AsSpan().SequenceEqual(hash));
}
