using System.Buffers;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Journaling;

/// <summary>
/// Repeats a journal's calls until the store answers. After one failed call, Orleans would run none of the journal's
/// jobs until their silo is restarted.
/// </summary>
/// <param name="journal">Must find out by itself whether a write without an answer was applied.</param>
internal sealed class WaitingJournal(IJournalStorage journal, ProviderRuntime runtime) : IJournalStorage
{
    public bool IsCompactionRequested => journal.IsCompactionRequested;

    public ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default) =>
        RepeatAsync(() => journal.CreateIfNotExistsAsync(metadata, cancellationToken), cancellationToken);

    public ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default) =>
        RepeatAsync(() => journal.GetMetadataAsync(cancellationToken), cancellationToken);

    public ValueTask<IJournalMetadata?> UpdateMetadataAsync(IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null, string? expectedETag = null,
            CancellationToken cancellationToken = default) =>
        RepeatAsync(() => journal.UpdateMetadataAsync(set, remove, expectedETag, cancellationToken), cancellationToken);

    public ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken) =>
        RepeatAsync(() => journal.ReadAsync(consumer, cancellationToken), cancellationToken);

    public ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        RepeatAsync(() => journal.AppendAsync(value, cancellationToken), cancellationToken);

    public ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken) =>
        RepeatAsync(() => journal.ReplaceAsync(value, cancellationToken), cancellationToken);

    public ValueTask DeleteAsync(CancellationToken cancellationToken) =>
        RepeatAsync(() => journal.DeleteAsync(cancellationToken), cancellationToken);

    private async ValueTask RepeatAsync(Func<ValueTask> call, CancellationToken token) =>
        await RepeatAsync(async () =>
    {
        await call();
        return true;
    }, token);

    private async ValueTask<T> RepeatAsync<T>(Func<ValueTask<T>> call, CancellationToken token)
    {
        while (true)
        {
            try
            {
                return await call();
            }
            catch (UnavailableException)
            {
                await runtime.DelayAsync(RecordStore.RetryPause, token);
            }
        }
    }
}
