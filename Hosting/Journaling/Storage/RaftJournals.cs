using System.Runtime.CompilerServices;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Journaling;

/// <summary>All journals of one provider.</summary>
/// <param name="formatKey">The format that this silo writes.</param>
internal sealed class RaftJournals(
    IKeyValueStore store, JournalKeys keys, string formatKey, IClusterMembershipService membership,
    ProviderRuntime? runtime = null, IJournalChecks? checks = null, CancellationToken stopping = default)
    : IJournalStorageProvider, IJournalStorageCatalog
{
    public static bool HasJobs(JournalId journal) => journal.Value.StartsWith("jobs/shards/", StringComparison.Ordinal);

    public IJournalStorage CreateStorage(JournalId journalId)
    {
        if (journalId.IsDefault) throw new ArgumentException("A journal needs an id.", nameof(journalId));
        bool hasJobs = HasJobs(journalId);
        var journal = new RaftJournal(store, new RecordStore(store, runtime) { AwaitsOutcomes = hasJobs }, keys,
            journalId, formatKey, checks);
        return hasJobs ? new WaitingJournal(journal, runtime ?? ProviderRuntime.System, stopping) : journal;
    }

    public async IAsyncEnumerable<JournalCatalogEntry> ListAsync(
        JournalCatalogListOptions? options = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        KeyRange range = keys.Entries(options);
        bool hasMetadata = options?.IncludeMetadata ?? false;
        if (!range.Contains(range.Start.Span)) yield break;
        var shards = new RestoredShards(membership);
        await foreach (KeyValueEntry entry in store.ScanAsync(range, default, cancellationToken))
        {
            cancellationToken.ThrowIfCancellationRequested();
            (CatalogRow row, IJournalMetadata metadata) = CatalogRow.Decode(entry.Key, entry.Value);
            if (await shards.IsFromAnotherClusterAsync(metadata, cancellationToken))
            {
                metadata = await CreateStorage(new JournalId(row.Id)).UpdateMetadataAsync(
                    set: null, [RestoredShards.VersionProperty], metadata.ETag, cancellationToken) ?? metadata;
            }
            yield return new JournalCatalogEntry(new JournalId(row.Id), hasMetadata ? metadata : null);
        }
    }
}
