using Azure.Data.Tables;
using Azure.Storage.Blobs;

namespace Orleans.Raft.Migration;

/// <summary>Lists the states of Orleans' Azure providers.</summary>
public static class AzureStateSource
{
    /// <summary>The table of Orleans' Azure Table storage, by default <c>OrleansGrainState</c>.</summary>
    public static StateSource Table(TableClient table) =>
        new TableSource(table ?? throw new ArgumentNullException(nameof(table)));

    /// <summary>The container of Orleans' Azure Blob storage, by default <c>grainstate</c>. It must hold all
    /// states.</summary>
    public static StateSource Blobs(BlobContainerClient container) =>
        new BlobSource(container ?? throw new ArgumentNullException(nameof(container)));
}
