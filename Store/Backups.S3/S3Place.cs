using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Orleans.Raft.Backups.S3;

/// <summary>
/// The objects below a prefix of a bucket. The SDK finds the credentials, and repeats failed requests.
/// </summary>
internal sealed class S3Place(S3Address address) : IBackupPlace
{
    private const int MostReadAttempts = 5;
    private const string Archived = "InvalidObjectState";

    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    /// <summary>A silo that stops waits for an abort.</summary>
    private static readonly TimeSpan AbortLimit = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<(string Key, string Upload)> _unfinished = new();
    private AmazonS3Client? _client;
    private object? _connecting;
    private volatile bool _hasArchived;

    /// <summary>The longest object that was listed or whose upload was tried.</summary>
    private long _longestBytes;

    /// <summary>Amazon's directory buckets support neither <c>StartAfter</c> nor <c>Content-MD5</c>.</summary>
    public bool IsDirectoryBucket => address.Bucket.EndsWith("--x-s3", StringComparison.Ordinal);

    public string Describe(string name) => $"s3://{address.Bucket}/{address.KeyOf(name)}";

    public async Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token)
    {
        if (!isDeep) return (await ListLevelAsync(folder, after: null, token)).Files;
        ListObjectsV2Response page =
            await ListPageAsync(new ListObjectsV2Request { BucketName = address.Bucket, Prefix = address.KeyOf(folder) }, token);
        if (page.IsTruncated != true) return FilesIn(page);
        // Pages come one after the other, but folders can be listed side by side.
        List<PlacedFile> files = [];
        for (string[] folders = [folder]; folders is not [];)
        {
            List<(List<PlacedFile> Files, List<string> Folders)> level =
                await Requests.SendAsync(folders, inner => ListLevelAsync(inner, after: null, token));
            files.AddRange(level.SelectMany(inner => inner.Files));
            folders = [.. level.SelectMany(inner => inner.Folders).Distinct()];
        }
        return files;
    }

    public async Task<IReadOnlyList<PlacedFile>> ListAfterAsync(string folder, string name, CancellationToken token) =>
        (await ListLevelAsync(folder, IsDirectoryBucket ? null : address.KeyOf(name), token)).Files;

    public async Task<IReadOnlyList<string>> ListFoldersAsync(string folder, CancellationToken token) =>
        (await ListLevelAsync(folder, after: null, token)).Folders;

    public Task<PlacedFile?> FindAsync(string name, CancellationToken token) => CallAsync(async (s3, limit) =>
    {
        try
        {
            // The answer to a HEAD request would not tell a missing object from a missing bucket.
            using GetObjectResponse found = await s3.GetObjectAsync(
                new GetObjectRequest { BucketName = address.Bucket, Key = address.KeyOf(name), ByteRange = new ByteRange(0, 0) }, limit);
            return new PlacedFile(name, ContentRangeHeaderValue.TryParse(found.ContentRange, out ContentRangeHeaderValue? range)
                ? range.Length ?? 0
                : found.ContentLength, found.LastModified?.ToUniversalTime());
        }
        catch (AmazonS3Exception missing) when (missing.ErrorCode is "NoSuchKey" or "InvalidRange")
        {
            return missing.ErrorCode == "NoSuchKey" ? null : new PlacedFile(name, 0);
        }
        catch (AmazonS3Exception archived) when (archived.ErrorCode == Archived)
        {
            GetObjectMetadataResponse found = await s3.GetObjectMetadataAsync(address.Bucket, address.KeyOf(name), limit);
            return new PlacedFile(name, found.ContentLength, found.LastModified?.ToUniversalTime()) { IsArchived = true };
        }
        // Older versions of Ceph give this answer for a missing object too. A name sorts first among those that it begins.
        catch (AmazonS3Exception denied) when (denied.ErrorCode == "AccessDenied" && !IsDirectoryBucket)
        {
            var first = new ListObjectsV2Request { BucketName = address.Bucket, Prefix = address.KeyOf(name), MaxKeys = 1 };
            if (Array.Exists(FilesIn(await s3.ListObjectsV2Async(first, limit)), file => file.Name == name)) throw;
            return null;
        }
    }, token);

    public async Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await CallAsync((s3, limit) => GetAsync(s3, name, position, target, limit, token), token);
                return;
            }
            catch (BrokenDownloadException) when (attempt < MostReadAttempts)
            {
                // The SDK does not repeat a request whose answer breaks off.
            }
            catch (IOException failure) when (failure.InnerException is AmazonS3Exception { ErrorCode: Archived })
            {
                throw BackupException.Archived(Describe(name), failure);
            }
            catch (IOException failure) when (failure.InnerException is AmazonS3Exception { ErrorCode: "AccessDenied" })
            {
                throw new UnauthorizedAccessException($"{Describe(name)} must not be read: {failure.InnerException.Message}", failure);
            }
        }
    }

    public async Task PrepareAsync(string folder, bool mayCreate, CancellationToken token)
    {
        ListMultipartUploadsResponse open = await CallAsync((s3, limit) => s3.ListMultipartUploadsAsync(
            new ListMultipartUploadsRequest { BucketName = address.Bucket, Prefix = address.KeyOf(folder) }, limit),
                token);
        // Not every server heeds the prefix.
        foreach (MultipartUpload upload in (open.MultipartUploads ?? [])
            .Where(upload => upload.Key.StartsWith(address.KeyOf(folder), StringComparison.Ordinal)))
        {
            await CallAsync(
                (s3, limit) => s3.AbortMultipartUploadAsync(address.Bucket, upload.Key, upload.UploadId, limit), token);
        }
    }

    public Task WriteAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        UploadAsync(name, fillAsync, ifNoneMatch: null, inParts: false, token);

    public Task<bool> TryCreateAsync(string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token) =>
        IsCreatedAsync(UploadAsync(name, fillAsync, ifNoneMatch: "*", inParts: false, token));

    public Task<bool> TryCreateInPartsAsync(string name, ReadOnlyMemory<byte> content, CancellationToken token) =>
        IsCreatedAsync(UploadAsync(name, write => write(content).AsTask(), ifNoneMatch: "*", inParts: true, token));

    public async Task<bool> TryCreateAtOnceAsync(string name, ArraySegment<byte> content, CancellationToken token)
    {
        await using var upload = new S3Upload(this, address.Bucket, address.KeyOf(name), default, token);
        return await IsCreatedAsync(upload.PutAsync(content, ifNoneMatch: "*"));
    }

    private static async Task<bool> IsCreatedAsync(Task upload)
    {
        try
        {
            await upload;
            return true;
        }
        catch (IOException failure) when (failure.InnerException is AmazonS3Exception { StatusCode: HttpStatusCode.PreconditionFailed })
        {
            return false;
        }
        // Amazon documents NotImplemented with 501, and Alibaba with 400. Other codes have many causes, so they must name the header.
        catch (IOException failure) when (failure.InnerException is AmazonS3Exception refusal
            && (refusal is { StatusCode: HttpStatusCode.NotImplemented } or { ErrorCode: "NotImplemented" or "NotSupported" }
                || (refusal.ErrorCode is "InvalidArgument" or "InvalidRequest"
                    && $"{refusal.Message}{refusal.ResponseBody}".Contains("If-None-Match", StringComparison.OrdinalIgnoreCase))))
        {
            throw new IOException(failure.Message, new NotSupportedException(refusal.Message));
        }
    }

    public async Task DeleteAsync(string name, CancellationToken token)
    {
        try
        {
            await CallAsync((s3, limit) => s3.DeleteObjectAsync(address.Bucket, address.KeyOf(name), limit), token);
        }
        // Providers differ in the status with which they protect a locked object.
        catch (IOException failure) when (failure.InnerException is AmazonS3Exception
        {
            StatusCode: HttpStatusCode.BadRequest or HttpStatusCode.Forbidden or HttpStatusCode.MethodNotAllowed
                or HttpStatusCode.Conflict or HttpStatusCode.UnavailableForLegalReasons,
        })
        {
            throw new UnauthorizedAccessException(failure.Message, failure);
        }
    }

    /// <summary>Aborts an upload. If the server is away, each later upload tries again at its end.</summary>
    /// <param name="upload">Null if the caller's upload has left nothing.</param>
    public async Task AbortAsync(string key, string? upload)
    {
        if (upload is not null) _unfinished.Enqueue((key, upload));
        if (!_unfinished.TryDequeue(out (string Key, string Upload) next)) return;
        using var patience = new CancellationTokenSource(AbortLimit);
        try
        {
            await CallAsync((s3, limit) => s3.AbortMultipartUploadAsync(address.Bucket, next.Key, next.Upload, limit), patience.Token);
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            // The upload's own outcome says more. After a refusal it is gone, or PrepareAsync reports the missing right.
            if (failure.InnerException is not AmazonS3Exception { StatusCode: < HttpStatusCode.InternalServerError }) _unfinished.Enqueue(next);
        }
    }

    public void Dispose() => _client?.Dispose();

    /// <summary>Decides where requests go. The address has precedence over the SDK's own settings.</summary>
    public static AmazonS3Config Configure(S3Address address)
    {
        // Many compatible servers lack Amazon's newer checksums. Uploads carry Content-MD5 instead.
        var config = new AmazonS3Config
        {
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        // A configuration forgets its URL when it gets or finds a region, so each is read from a new one.
        if ((address.Endpoint?.AbsoluteUri ?? new AmazonS3Config().ServiceURL) is { Length: > 0 } url)
        {
            config.ServiceURL = url;
            config.AuthenticationRegion = address.Region
                ?? (address.Endpoint is null ? new AmazonS3Config().RegionEndpoint?.SystemName : null) ?? "us-east-1";
            // Other providers seldom have a host name for each bucket.
            config.ForcePathStyle = true;
        }
        else if (address.Region is { } region)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }
        return config;
    }

    /// <summary>Limits a request's time, and throws its failures as <see cref="IOException"/>.</summary>
    /// <param name="bytes">A long request gets as much time as its parts would.</param>
    public async Task<T> CallAsync<T>(
        Func<AmazonS3Client, CancellationToken, Task<T>> call, CancellationToken token, int bytes = 0)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(CallLimit * (1 + (bytes / PartSizes.StepBytes)));
        try
        {
            return await call(LazyInitializer.EnsureInitialized(ref _client, ref _connecting, Connect), limit.Token);
        }
        catch (OperationCanceledException late) when (!token.IsCancellationRequested)
        {
            throw new IOException($"{address} has not answered in time.", late);
        }
        catch (Exception failure) when (failure is AmazonServiceException or AmazonClientException
            or HttpRequestException or TimeoutException or System.Net.Sockets.SocketException
            // The SDK reports some mistakes in a profile like this.
            or InvalidDataException or InvalidOperationException)
        {
            throw new IOException($"{address} failed: {failure.Message}", failure);
        }
    }

    private async Task<(List<PlacedFile> Files, List<string> Folders)> ListLevelAsync(string folder, string? after, CancellationToken token)
    {
        (List<PlacedFile> files, List<string> folders) = ([], []);
        var request = new ListObjectsV2Request { BucketName = address.Bucket, Prefix = address.KeyOf(folder), Delimiter = "/", StartAfter = after };
        do
        {
            ListObjectsV2Response page = await ListPageAsync(request, token);
            files.AddRange(FilesIn(page));
            folders.AddRange((page.CommonPrefixes ?? []).Select(NameOf).Where(inner => inner != folder));
            (request.ContinuationToken, request.StartAfter) = (page.IsTruncated == true ? page.NextContinuationToken : null, null);
        }
        while (request.ContinuationToken is not null);
        return (files, folders);
    }

    /// <summary>Only a server with archive classes is asked which objects are thawed. Others may not know the header.</summary>
    private async Task<ListObjectsV2Response> ListPageAsync(ListObjectsV2Request request, CancellationToken token)
    {
        bool asks = _hasArchived;
        if (asks) request.OptionalObjectAttributes = ["RestoreStatus"];
        ListObjectsV2Response page = await CallAsync((s3, limit) => s3.ListObjectsV2Async(request, limit), token);
        if (asks || page.S3Objects?.Exists(IsArchived) != true) return page;
        _hasArchived = true;
        return await ListPageAsync(request, token);
    }

    private static bool IsArchived(S3Object found) => found.StorageClass?.Value is "GLACIER" or "DEEP_ARCHIVE";

    private PlacedFile[] FilesIn(ListObjectsV2Response page)
    {
        PlacedFile[] files = [.. (page.S3Objects ?? []).Where(found => !found.Key.EndsWith('/')).Select(found =>
            new PlacedFile(NameOf(found.Key), found.Size ?? 0, found.LastModified?.ToUniversalTime())
            {
                IsArchived = IsArchived(found),
                IsThawed = found.RestoreStatus is { IsRestoreInProgress: not true, RestoreExpiryDate: not null },
            })];
        foreach (PlacedFile file in files.Where(file => file.Length > _longestBytes)) _longestBytes = file.Length;
        return files;
    }

    private string NameOf(string key) => key[address.KeyOf("").Length..];

    private async Task UploadAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, string? ifNoneMatch, bool inParts, CancellationToken token)
    {
        await using var upload = new S3Upload(this, address.Bucket, address.KeyOf(name), new PartSizes(_longestBytes), token);
        await fillAsync(upload.AddAsync);
        // If the server refuses parts that have grown, the next attempt begins with larger ones.
        _longestBytes = Math.Max(_longestBytes, upload.Length);
        await upload.CompleteAsync(ifNoneMatch, inParts);
    }

    private async Task<bool> GetAsync(AmazonS3Client s3, string name, long position, Memory<byte> target,
        CancellationToken token, CancellationToken caller)
    {
        var range = new ByteRange(position, position + target.Length - 1);
        using GetObjectResponse response = await s3.GetObjectAsync(
            new GetObjectRequest { BucketName = address.Bucket, Key = address.KeyOf(name), ByteRange = range }, token);
        if (response.HttpStatusCode != HttpStatusCode.PartialContent && position > 0)
            throw new IOException($"{address} cannot send a part of an object.");
        try
        {
            await response.ResponseStream.ReadExactlyAsync(target, token);
            return true;
        }
        catch (Exception broken)
            when (broken is IOException or OperationCanceledException && !caller.IsCancellationRequested)
        {
            throw new BrokenDownloadException($"The download of {Describe(name)} broke off: {broken.Message}", broken);
        }
    }

    private AmazonS3Client Connect() => new(Configure(address));

    private sealed class BrokenDownloadException(string message, Exception cause) : IOException(message, cause);
}
