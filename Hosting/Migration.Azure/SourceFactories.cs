using Azure.Data.Tables;
using Azure.Storage.Blobs;

namespace Orleans.Raft.Migration;

/// <summary><see cref="CopySettings"/> finds this class by its name.</summary>
internal sealed class TableFactory : ISourceFactory
{
    public StateSource Create(string connectionString, string? name) =>
        new TableSource(new TableClient(connectionString, name ?? "OrleansGrainState"));
}

/// <inheritdoc cref="TableFactory"/>
internal sealed class BlobFactory : ISourceFactory
{
    public StateSource Create(string connectionString, string? name) =>
        new BlobSource(new BlobContainerClient(connectionString, name ?? "grainstate"));
}
