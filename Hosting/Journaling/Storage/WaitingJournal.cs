using System.Buffers;
using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Journaling;

/// <summary>
/// Repeats a journal's calls until the store answers. After one failed call, Orleans would run none of the journal's
/// jobs until their silo is restarted. Each call copies its arguments once, for all its attempts.
/// </summary>
/// <param name="journal">Must find out by itself whether a write without an answer was applied.</param>
internal sealed class WaitingJournal(RaftJournal journal, ProviderRuntime runtime, CancellationToken stopping)
    : IJournalStorage
{
    /// <summary>Orleans' stop waits for these calls, and a retired store never answers.</summary>
    private static readonly TimeSpan LongestWaitAtStop = TimeSpan.FromSeconds(5);

    public bool IsCompactionRequested => journal.IsCompactionRequested;

    public ValueTask<bool> CreateIfNotExistsAsync(
        IReadOnlyDictionary<string, string>? metadata = null, CancellationToken cancellationToken = default)
    {
        Dictionary<string, string> properties = CatalogRow.Check(metadata);
        return RepeatAsync(token => journal.CreateIfNotExistsAsync(properties, token), cancellationToken);
    }

    public ValueTask<IJournalMetadata?> GetMetadataAsync(CancellationToken cancellationToken = default) =>
        RepeatAsync(token => journal.GetMetadataAsync(token), cancellationToken);

    public ValueTask<IJournalMetadata?> UpdateMetadataAsync(IReadOnlyDictionary<string, string>? set = null,
        IEnumerable<string>? remove = null, string? expectedETag = null, CancellationToken cancellationToken = default)
    {
        (Dictionary<string, string> added, string[]? removed) = (CatalogRow.Check(set), remove?.ToArray());
        return RepeatAsync(
            token => journal.UpdateMetadataAsync(added, removed, expectedETag, token), cancellationToken);
    }

    public ValueTask ReadAsync(IJournalStorageConsumer consumer, CancellationToken cancellationToken) =>
        RepeatAsync(token => journal.ReadAsync(consumer, token), cancellationToken);

    public ValueTask AppendAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken)
    {
        byte[] bytes = value.ToArray();
        return RepeatAsync(token => journal.AppendAsync(bytes, token), cancellationToken);
    }

    public ValueTask ReplaceAsync(ReadOnlySequence<byte> value, CancellationToken cancellationToken)
    {
        byte[] bytes = value.ToArray();
        return RepeatAsync(token => journal.ReplaceAsync(bytes, token), cancellationToken);
    }

    public ValueTask DeleteAsync(CancellationToken cancellationToken) =>
        RepeatAsync(token => journal.DeleteAsync(token), cancellationToken);

    private async ValueTask RepeatAsync(Func<CancellationToken, ValueTask> call, CancellationToken token) =>
        await RepeatAsync(async limit =>
    {
        await call(limit);
        return true;
    }, token);

    private async ValueTask<T> RepeatAsync<T>(Func<CancellationToken, ValueTask<T>> call, CancellationToken token)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        using CancellationTokenRegistration ending = stopping.Register(() => limit.CancelAfter(LongestWaitAtStop));
        for (bool isRepeat = false; ; isRepeat = true)
        {
            try
            {
                if (isRepeat) await runtime.DelayAsync(RecordStore.RetryPause, limit.Token);
                return await call(limit.Token);
            }
            catch (UnavailableException)
            {
                // The call has changed nothing, and is repeated.
            }
            catch (OperationCanceledException) when (limit.IsCancellationRequested && !token.IsCancellationRequested)
            {
                throw new OutcomeUnknownException("This silo stops, and the store does not answer. Another silo will adopt its jobs.");
            }
        }
    }
}
