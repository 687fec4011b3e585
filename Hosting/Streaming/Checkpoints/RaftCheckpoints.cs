using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>Keeps another stream provider's checkpoints, in one row for each partition.</summary>
internal sealed class RaftCheckpoints(IKeyValueStore store, string prefix, StreamQueueCheckpointerOptions options)
    : IStreamQueueCheckpointerFactory
{
    public Task<IStreamQueueCheckpointer<string>> Create(string partition) =>
        Task.FromResult<IStreamQueueCheckpointer<string>>(new StreamQueueCheckpointer(
            new Row(store, ProviderKeys.Encode(prefix + ProviderKeys.Part(partition))), options));

    private sealed class Row(IKeyValueStore store, byte[] key) : IStreamCheckpointStore
    {
        public async ValueTask<StreamCheckpointStoreState> Load(CancellationToken cancellationToken) =>
            await store.ReadAsync(key, default, cancellationToken) is { } row
                ? new(row.Text, $"{row.Version}")
                : new("", "");

        public async ValueTask<StreamCheckpointStoreState> Update(
            string checkpoint, string expectedVersion, CancellationToken cancellationToken)
        {
            TransactionResult result = await store.Transaction().UseReserve()
                .RequireVersion(key, RecordVersion.Parse(expectedVersion).Number)
                .Put(key, Encoding.UTF8.GetBytes(checkpoint)).CommitAsync(cancellationToken);
            return result.Committed ? new(checkpoint, $"{result.Versions[0]}") : await Load(cancellationToken);
        }
    }
}
