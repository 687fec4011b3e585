using System.Security.Cryptography;
using Amazon.S3.Model;

namespace Orleans.Raft.Backups.S3;

/// <summary>
/// Uploads one object of unknown length, with one part in memory. A small one takes a single request.
/// </summary>
internal sealed class S3Upload(S3Place place, string bucket, string key, PartSizes sizes, CancellationToken token)
    : IAsyncDisposable
{
    private readonly MemoryStream _part = new();
    private readonly List<PartETag> _parts = [];
    private string? _upload;

    public long Length { get; private set; }

    private ArraySegment<byte> Part => new(_part.GetBuffer(), 0, (int)_part.Length);

    public async ValueTask AddAsync(ReadOnlyMemory<byte> bytes)
    {
        Length += bytes.Length;
        while (!bytes.IsEmpty)
        {
            int room = sizes.After(_parts.Count) - (int)_part.Length, count = Math.Min(bytes.Length, room);
            _part.Write(bytes.Span[..count]);
            bytes = bytes[count..];
            if (count == room) await SendPartAsync();
        }
    }

    /// <param name="ifNoneMatch">A star if the object must not exist yet; otherwise null.</param>
    public async Task CompleteAsync(string? ifNoneMatch, bool inParts)
    {
        if (_upload is null && !inParts)
        {
            await PutAsync(Part, ifNoneMatch);
            return;
        }
        if (_part.Length > 0) await SendPartAsync();
        var all = new CompleteMultipartUploadRequest
        {
            BucketName = bucket,
            Key = key,
            UploadId = _upload,
            PartETags = _parts,
            IfNoneMatch = ifNoneMatch,
        };
        await place.CallAsync((s3, limit) => s3.CompleteMultipartUploadAsync(all, limit), token);
        _upload = null;
    }

    /// <summary>Sends the whole object in one request.</summary>
    public async Task PutAsync(ArraySegment<byte> content, string? ifNoneMatch)
    {
        var whole = new PutObjectRequest
        {
            BucketName = bucket,
            Key = key,
            InputStream = new MemoryStream(content.Array!, content.Offset, content.Count, writable: false),
            MD5Digest = Digest(content),
            IfNoneMatch = ifNoneMatch,
            AutoCloseStream = false,
            UseChunkEncoding = false,
        };
        await place.CallAsync((s3, limit) => s3.PutObjectAsync(whole, limit), token, content.Count);
    }

    /// <summary>Aborts an unfinished upload, whose parts cost money.</summary>
    public async ValueTask DisposeAsync()
    {
        await _part.DisposeAsync();
        await place.AbortAsync(key, _upload);
    }

    /// <summary>A bucket with Object Lock needs this checksum.</summary>
#pragma warning disable CA5351 // The protocol asks for MD5, and it only detects damage.
    private string? Digest(ReadOnlySpan<byte> content) =>
        place.IsDirectoryBucket ? null : Convert.ToBase64String(MD5.HashData(content));
#pragma warning restore CA5351

    private async Task SendPartAsync()
    {
        if (_parts.Count == PartSizes.MostParts)
            throw new IOException($"{key} is too large for one object of S3; keep the backups in a folder.");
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
            MD5Digest = Digest(Part),
            UseChunkEncoding = false,
        };
        UploadPartResponse sent = await place.CallAsync((s3, limit) => s3.UploadPartAsync(part, limit), token);
        _parts.Add(new PartETag(_parts.Count + 1, sent.ETag));
        _part.SetLength(0);
    }
}
