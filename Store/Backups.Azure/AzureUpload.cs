using Azure;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace Orleans.Raft.Backups.Azure;

/// <summary>Uploads one blob of unknown length, with one block in memory. A small one takes a single request.</summary>
internal sealed class AzureUpload(AzurePlace place, Func<BlobContainerClient, BlockBlobClient> blobOf, CancellationToken token) : IDisposable
{
    /// <summary>A blob has at most 50,000 blocks. They grow by a step every so many, which holds more than 2 TiB.</summary>
    private const int StepBytes = 8 << 20, BlocksPerStep = 5000;

    private readonly MemoryStream _block = new();
    private readonly List<string> _blocks = [];

    public async ValueTask AddAsync(ReadOnlyMemory<byte> bytes)
    {
        _block.Write(bytes.Span);
        if (_block.Length >= (1 + (_blocks.Count / BlocksPerStep)) * StepBytes) await SendBlockAsync();
    }

    /// <param name="conditions">Null to overwrite a blob that exists.</param>
    public async Task CompleteAsync(BlobRequestConditions? conditions, bool inParts)
    {
        if (_blocks.Count == 0 && !inParts
            && await place.CallAsync((container, limit) => TrySendWholeAsync(blobOf(container), conditions, limit), token))
            return;
        if (_block.Length > 0) await SendBlockAsync();
        await place.CallAsync((container, limit) =>
            blobOf(container).CommitBlockListAsync(_blocks, new CommitBlockListOptions { Conditions = conditions }, limit), token);
    }

    public void Dispose() => _block.Dispose();

    /// <returns>False if the server reports an existing blob although it has only uncommitted blocks, as Azurite does.</returns>
    private async Task<bool> TrySendWholeAsync(BlockBlobClient blob, BlobRequestConditions? conditions, CancellationToken limit)
    {
        _block.Position = 0;
        try
        {
            await blob.UploadAsync(_block, new BlobUploadOptions { Conditions = conditions }, limit);
            return true;
        }
        catch (RequestFailedException taken) when (taken.ErrorCode == BlobErrorCode.BlobAlreadyExists)
        {
            if (await blob.ExistsAsync(limit)) throw;
            return false;
        }
    }

    private async Task SendBlockAsync()
    {
        // Two uploads to one name share its uncommitted blocks, so their ids must differ.
        string id = Convert.ToBase64String(Guid.NewGuid().ToByteArray());
        _block.Position = 0;
        await place.CallAsync((container, limit) => blobOf(container).StageBlockAsync(id, _block, cancellationToken: limit), token);
        _blocks.Add(id);
        _block.SetLength(0);
    }
}
