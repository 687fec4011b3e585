using Amazon.S3.Model;

namespace Orleans.Raft.Backups.S3;

/// <summary>
/// Uploads one object of unknown length, with one part in memory. A small one takes a single request.
/// </summary>
internal sealed class S3Upload(S3Place place, string bucket, string key, CancellationToken token) : IDisposable
{
    private readonly MemoryStream _part = new();
    private readonly List<PartETag> _parts = [];
    private string? _upload;

    /// <summary>Parts grow, because an object can have only 10,000 of them. These hold about 1.6 TiB.</summary>
    private long PartBytes => (8L << 20) * (1 + (_parts.Count / 250));

    public async ValueTask AddAsync(ReadOnlyMemory<byte> bytes)
    {
        _part.Write(bytes.Span);
        if (_part.Length >= PartBytes) await SendPartAsync();
    }

    public async Task CompleteAsync()
    {
        if (_upload is null)
        {
            _part.Position = 0;
            var whole = new PutObjectRequest
            {
                BucketName = bucket,
                Key = key,
                InputStream = _part,
                AutoCloseStream = false,
                UseChunkEncoding = false,
            };
            await place.CallAsync((s3, limit) => s3.PutObjectAsync(whole, limit), token);
            return;
        }
        if (_part.Length > 0) await SendPartAsync();
        var all = new CompleteMultipartUploadRequest
        {
            BucketName = bucket,
            Key = key,
            UploadId = _upload,
            PartETags = _parts,
        };
        await place.CallAsync((s3, limit) => s3.CompleteMultipartUploadAsync(all, limit), token);
    }

    public void Dispose() => _part.Dispose();

    private async Task SendPartAsync()
    {
        _upload ??= (await place.CallAsync((s3, limit) => s3.InitiateMultipartUploadAsync(bucket, key, limit), token))
            .UploadId;
        _part.Position = 0;
        var part = new UploadPartRequest
        {
            BucketName = bucket,
            Key = key,
            UploadId = _upload,
            PartNumber = _parts.Count + 1,
            InputStream = _part,
            PartSize = _part.Length,
            UseChunkEncoding = false,
        };
        UploadPartResponse sent = await place.CallAsync((s3, limit) => s3.UploadPartAsync(part, limit), token);
        _parts.Add(new PartETag(_parts.Count + 1, sent.ETag));
        _part.SetLength(0);
    }
}
