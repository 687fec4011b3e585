using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>
/// Looks for a row of the source that differs from what the provider reads. The source is then another database, such as
/// an older copy of the provider's. Thread-safe.
/// </summary>
/// <remarks>A live row may change between the two reads. So a row counts only if it still differs in a second listing,
/// and the provider's ETag has stayed the same.</remarks>
/// <param name="serializer">The provider's.</param>
internal sealed class SourceCheck(StatePairs pairs, IGrainStorageSerializer serializer)
{
    private const int MostSuspects = 100;

    private readonly ConcurrentDictionary<SourceKey, (KnownState State, GrainId Grain, string ETag)> _suspects = [];

    /// <summary>The description of a row that differs; null if none was found.</summary>
    public string? Mismatch { get; private set; }

    /// <summary>Whether the provider has read the same as the source for a row that does not show its grain.</summary>
    public bool HasMatch { get; private set; }

    /// <summary>Asks the provider for an unclear row's likely grain. A difference says nothing, because that is a guess.
    /// </summary>
    public async Task TryMatchAsync(ListedState listed, CancellationToken token)
    {
        if (!HasMatch && listed is { Row: { } row, Candidates: [var likely, ..] }
            && await CompareRowAsync(row, likely.State, likely.Grain, token) is { IsEqual: true }) HasMatch = true;
    }

    public async Task CompareAsync(SourceRow row, KnownState state, GrainId grain, CancellationToken token)
    {
        if (_suspects.Count < MostSuspects && SourceKeys.Of(row.Key.Scheme, new StateRecord(grain, state.Name)).Contains(row.Key)
            && await CompareRowAsync(row, state, grain, token) is (false, var etag))
            _suspects[row.Key] = (state, grain, etag);
    }

    /// <param name="listing">Is read only if a row has differed.</param>
    public async Task ConfirmAsync(Func<IAsyncEnumerable<StatePage>> listing, CancellationToken token)
    {
        if (_suspects.IsEmpty) return;
        await foreach (ListedState listed in listing().SelectMany(page => page.States).WithCancellation(token))
        {
            if (listed.Row is not { } row || !_suspects.TryGetValue(row.Key, out var suspect)
                || await CompareRowAsync(row, suspect.State, suspect.Grain, token) != (false, suspect.ETag)) continue;
            Mismatch = listed.Description;
            return;
        }
    }

    /// <returns>Null if one side does not have the state.</returns>
    private async Task<(bool IsEqual, string ETag)?> CompareRowAsync(
        SourceRow row, KnownState state, GrainId grain, CancellationToken token)
    {
        try
        {
            return await row.ReadAsync(token) is [_, ..] payload
                ? await state.CompareRowAsync(pairs, grain, new BinaryData(payload), serializer, token)
                : null;
        }
        catch (Exception) when (!token.IsCancellationRequested)
        {
            // A row that cannot be read says nothing about the source. The comparison reports it if a grain needs it.
            return null;
        }
    }
}
