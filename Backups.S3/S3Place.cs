using System.Net;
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
    private const int MostReadAttempts = 3;

    private static readonly TimeSpan CallLimit = TimeSpan.FromMinutes(2);

    private AmazonS3Client? _client;

    public string Describe(string name) => $"s3://{address.Bucket}/{address.KeyOf(name)}";

    public async Task<IReadOnlyList<PlacedFile>> ListAsync(string folder, bool isDeep, CancellationToken token)
    {
        List<PlacedFile> files = [];
        int rootLength = address.KeyOf("").Length;
        var request = new ListObjectsV2Request { BucketName = address.Bucket, Prefix = address.KeyOf(folder) };
        if (!isDeep) request.Delimiter = "/";
        do
        {
            ListObjectsV2Response page = await CallAsync((s3, limit) => s3.ListObjectsV2Async(request, limit), token);
            files.AddRange((page.S3Objects ?? []).Where(found => !found.Key.EndsWith('/'))
                .Select(found => new PlacedFile(found.Key[rootLength..], found.Size ?? 0)));
            request.ContinuationToken = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (request.ContinuationToken is not null);
        return files;
    }

    public async Task ReadAsync(string name, long position, Memory<byte> target, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await CallAsync((s3, limit) => GetAsync(s3, name, position, target, limit), token);
                return;
            }
            catch (HttpIOException) when (attempt < MostReadAttempts)
            {
                // The SDK does not repeat a request whose answer breaks off.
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

    public async Task WriteAsync(
        string name, Func<Func<ReadOnlyMemory<byte>, ValueTask>, Task> fillAsync, CancellationToken token)
    {
        using var upload = new S3Upload(this, address.Bucket, address.KeyOf(name), token);
        await fillAsync(upload.AddAsync);
        await upload.CompleteAsync();
    }

    public Task DeleteAsync(string name, CancellationToken token) =>
        CallAsync((s3, limit) => s3.DeleteObjectAsync(address.Bucket, address.KeyOf(name), limit), token);

    public void Dispose() => _client?.Dispose();

    /// <summary>Limits a request's time, and throws its failures as <see cref="IOException"/>.</summary>
    public async Task<T> CallAsync<T>(Func<AmazonS3Client, CancellationToken, Task<T>> call, CancellationToken token)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(CallLimit);
        try
        {
            return await call(_client ??= Connect(), limit.Token);
        }
        catch (OperationCanceledException late) when (!token.IsCancellationRequested)
        {
            throw new IOException($"{address} has not answered in time.", late);
        }
        catch (Exception failure) when (failure is AmazonServiceException or AmazonClientException
            or HttpRequestException or TimeoutException or System.Net.Sockets.SocketException)
        {
            throw new IOException($"{address} failed: {failure.Message}", failure);
        }
    }

    private async Task<bool> GetAsync(
        AmazonS3Client s3, string name, long position, Memory<byte> target, CancellationToken token)
    {
        var range = new ByteRange(position, position + target.Length - 1);
        using GetObjectResponse response = await s3.GetObjectAsync(
            new GetObjectRequest { BucketName = address.Bucket, Key = address.KeyOf(name), ByteRange = range }, token);
        if (response.HttpStatusCode != HttpStatusCode.PartialContent && position > 0)
            throw new IOException($"{address} cannot send a part of an object.");
        await response.ResponseStream.ReadExactlyAsync(target, token);
        return true;
    }

    private AmazonS3Client Connect()
    {
        // Many compatible servers lack Amazon's newer checksums. Every backup is read back instead.
        var config = new AmazonS3Config
        {
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (address.Endpoint is { } endpoint)
            (config.ServiceURL, config.AuthenticationRegion) = (endpoint.AbsoluteUri, address.Region ?? "us-east-1");
        else if (address.Region is { } region) config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        // Other providers seldom have a host name for each bucket.
        config.ForcePathStyle = config.ServiceURL is not null;
        return new AmazonS3Client(config);
    }
}
