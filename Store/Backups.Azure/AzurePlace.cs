using Azure;
using Azure.Identity;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace Orleans.Raft.Backups.Azure;

/// <summary>The block blobs below a prefix of a container. The SDK repeats failed requests and broken downloads.</summary>
internal sealed class AzurePlace(AzureAddress address) : IBackupPlace
{
    public const string ConnectionVariable = "AZURE_STORAGE_CONNECTION_STRING";

    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    private BlobContainerClient? _container;

    public string Describe(string name) => $"azure://{address.Bucket}/{address.KeyOf(name)}";

    public async Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
        [.. (await ListItemsAsync(folder, isDeep, token)).Where(item => item.IsBlob && IsFile(item.Blob)).Select(item =>
            new PlacedFile(NameOf(item.Blob.Name), item.Blob.Properties.ContentLength ?? 0, item.Blob.Properties.LastModified)
            {
                IsArchived = item.Blob.Properties.AccessTier == AccessTier.Archive,
            })];

    public async Task<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken token) =>
        [.. (await ListItemsAsync(folder, isDeep: false, token)).Where(item => item.IsPrefix).Select(item => NameOf(item.Prefix))];

    public Task<PlacedFile?> FindAsync(string name, CancellationToken token) => CallAsync(async (container, limit) =>
    {
        try
        {
            BlobProperties found = await container.GetBlobClient(address.KeyOf(name)).GetPropertiesAsync(cancellationToken: limit);
            return new PlacedFile(name, found.ContentLength, found.LastModified);
        }
        catch (RequestFailedException missing) when (missing.ErrorCode == BlobErrorCode.BlobNotFound)
        {
            return (PlacedFile?)null;
        }
    }, token);

    public Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token) => CallAsync(async (container, limit) =>
    {
        try
        {
            using BlobDownloadStreamingResult part = await container.GetBlobClient(address.KeyOf(name))
                .DownloadStreamingAsync(new BlobDownloadOptions { Range = new HttpRange(position, target.Length) }, limit);
            await part.Content.ReadExactlyAsync(target, limit);
            return true;
        }
        catch (RequestFailedException archived)
            when (archived.ErrorCode == BlobErrorCode.BlobArchived || archived.ErrorCode == BlobErrorCode.BlobBeingRehydrated)
        {
            throw BackupException.Archived(Describe(name), archived);
        }
    }, token);

    /// <remarks>The service discards the blocks of an interrupted upload after a week. This only checks the container.</remarks>
    public Task PrepareAsync(string folder, bool mayCreate, CancellationToken token) => FindAsync($"{folder}any", token);

    public Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        UploadAsync(name, fillAsync, conditions: null, inParts: false, token);

    public Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        TryCreateAsync(name, fillAsync, inParts: false, token);

    public Task<bool> TryCreateInPartsAsync(string name, ReadOnlyMemory<byte> content, CancellationToken token) =>
        TryCreateAsync(name, write => write(content).AsTask(), inParts: true, token);

    /// <remarks>Azure checks the condition of every upload, so only an imitation of it can get this call.</remarks>
    public Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token) =>
        throw new BackupException("Unsupported", $"'{Describe("")}' lets an upload in parts overwrite a file although "
            + "it is told not to, so it cannot keep continuous backups; use a server that supports If-None-Match");

    private async Task<bool> TryCreateAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, bool inParts, CancellationToken token)
    {
        try
        {
            await UploadAsync(name, fillAsync, new BlobRequestConditions { IfNoneMatch = ETag.All }, inParts, token);
            return true;
        }
        // An immutable container, and a rival's commit that has discarded this upload's blocks, have codes of their own.
        catch (IOException failure) when (failure.InnerException is RequestFailedException { Status: 400 or 409 or 412 })
        {
            if (await FindAsync(name, token) is null) throw;
            return false;
        }
    }

    public async Task DeleteAsync(string name, CancellationToken token)
    {
        try
        {
            await CallAsync((container, limit) => container.DeleteBlobIfExistsAsync(address.KeyOf(name), cancellationToken: limit), token);
        }
        catch (IOException failure) when (failure.InnerException is RequestFailedException { Status: 403 or 409 or 412 })
        {
            throw new UnauthorizedAccessException(failure.Message, failure);
        }
    }

    public void Dispose()
    {
    }

    /// <summary>Limits a request's time, and throws its failures as <see cref="IOException"/>.</summary>
    public async Task<T> CallAsync<T>(Func<BlobContainerClient, CancellationToken, Task<T>> call, CancellationToken token)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(CallLimit);
        try
        {
            return await call(_container ??= Connect(), limit.Token);
        }
        catch (OperationCanceledException late) when (!token.IsCancellationRequested)
        {
            throw new IOException($"{address} has not answered in time.", late);
        }
        catch (Exception failure) when (failure is RequestFailedException or AuthenticationFailedException or AggregateException
            or HttpRequestException)
        {
            // The lines after the first repeat the request's headers.
            throw new IOException($"{address} failed: {failure.Message.Split('\n')[0].Trim()}", failure);
        }
    }

    /// <summary>An account with a hierarchical namespace lists its folders as empty blobs. A file of ours is empty only if it is damaged.</summary>
    private static bool IsFile(BlobItem blob) =>
        blob.Properties.ContentLength > 0 || (Path.HasExtension(blob.Name) && blob.Metadata?.ContainsKey("hdi_isfolder") != true);

    private string NameOf(string key) => key[address.KeyOf("").Length..];

    /// <summary>Each page has its own time limit.</summary>
    private async Task<List<BlobHierarchyItem>> ListItemsAsync(string folder, bool isDeep, CancellationToken token)
    {
        var options = new GetBlobsByHierarchyOptions { Prefix = address.KeyOf(folder), Delimiter = isDeep ? null : "/", Traits = BlobTraits.Metadata };
        List<BlobHierarchyItem> items = [];
        string? next = null;
        do
        {
            Page<BlobHierarchyItem> page = await CallAsync(
                (container, limit) => container.GetBlobsByHierarchyAsync(options, limit).AsPages(next).FirstAsync(limit).AsTask(), token);
            items.AddRange(page.Values);
            next = page.ContinuationToken;
        }
        while (!string.IsNullOrEmpty(next));
        return items;
    }

    private async Task UploadAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync,
        BlobRequestConditions? conditions, bool inParts, CancellationToken token)
    {
        using var upload = new AzureUpload(this, container => container.GetBlockBlobClient(address.KeyOf(name)), token);
        await fillAsync(upload.AddAsync);
        await upload.CompleteAsync(conditions, inParts);
    }

    private BlobContainerClient Connect()
    {
        if (address.Endpoint is { } endpoint)
        {
            return endpoint.Scheme == Uri.UriSchemeHttps
                ? new BlobServiceClient(endpoint, new DefaultAzureCredential()).GetBlobContainerClient(address.Bucket)
                : throw new IOException($"{address} cannot sign in without https; use {ConnectionVariable} for such an endpoint.");
        }
        string variable = address.Connection ?? ConnectionVariable;
        try
        {
            return Environment.GetEnvironmentVariable(variable) is { Length: > 0 } connection
                ? new BlobContainerClient(connection, address.Bucket)
                : throw new IOException($"{address} names no account; add ?account=NAME, or set {variable}.");
        }
        catch (Exception malformed) when (malformed is FormatException or ArgumentException)
        {
            // The SDK's message is left out, because it may quote the secret.
            throw new IOException($"{variable} is not a connection string of Azure Storage.");
        }
    }
}
