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

    public Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token) =>
        CallAsync<IReadOnlyList<PlacedFile>>(async (container, limit) =>
        {
            IAsyncEnumerable<BlobItem> blobs = isDeep
                ? container.GetBlobsAsync(new GetBlobsOptions { Prefix = address.KeyOf(folder) }, limit)
                : container.GetBlobsByHierarchyAsync(new GetBlobsByHierarchyOptions { Prefix = address.KeyOf(folder), Delimiter = "/" }, limit)
                    .Where(item => item.IsBlob).Select(item => item.Blob);
            // An account with a hierarchical namespace lists its folders as empty blobs. No file of ours is empty.
            return await blobs.Where(blob => blob.Properties.ContentLength > 0 || Path.HasExtension(blob.Name))
                .Select(blob => new PlacedFile(blob.Name[address.KeyOf("").Length..], blob.Properties.ContentLength ?? 0, blob.Properties.LastModified))
                .ToListAsync(limit);
        }, token);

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
        using BlobDownloadStreamingResult part = await container.GetBlobClient(address.KeyOf(name))
            .DownloadStreamingAsync(new BlobDownloadOptions { Range = new HttpRange(position, target.Length) }, limit);
        await part.Content.ReadExactlyAsync(target, limit);
        return true;
    }, token);

    /// <remarks>The service discards the blocks of an interrupted upload after a week. This only checks the container.</remarks>
    public Task PrepareAsync(string folder, bool mayCreate, CancellationToken token) => FindAsync($"{folder}any", token);

    public Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        UploadAsync(name, fillAsync, conditions: null, token);

    public async Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        try
        {
            await UploadAsync(name, fillAsync, new BlobRequestConditions { IfNoneMatch = ETag.All }, token);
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

    private async Task UploadAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, BlobRequestConditions? conditions, CancellationToken token)
    {
        using var upload = new AzureUpload(this, container => container.GetBlockBlobClient(address.KeyOf(name)), token);
        await fillAsync(upload.AddAsync);
        await upload.CompleteAsync(conditions);
    }

    private BlobContainerClient Connect()
    {
        if (address.Endpoint is { } endpoint)
        {
            return endpoint.Scheme == Uri.UriSchemeHttps
                ? new BlobServiceClient(endpoint, new DefaultAzureCredential()).GetBlobContainerClient(address.Bucket)
                : throw new IOException($"{address} cannot sign in without https; use {ConnectionVariable} for such an endpoint.");
        }
        try
        {
            return Environment.GetEnvironmentVariable(ConnectionVariable) is { Length: > 0 } connection
                ? new BlobContainerClient(connection, address.Bucket)
                : throw new IOException($"{address} names no account; add ?account=NAME, or set {ConnectionVariable}.");
        }
        catch (Exception malformed) when (malformed is FormatException or ArgumentException)
        {
            // The SDK's message is left out, because it may quote the secret.
            throw new IOException($"{ConnectionVariable} is not a connection string of Azure Storage.");
        }
    }
}
