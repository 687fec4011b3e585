using System.Buffers;
using System.Security.Authentication;

namespace Orleans.Raft.Common;

/// <summary>
/// The stream beneath TLS. It records the bytes that go from the caller to the silo, until <see cref="End"/>. They
/// include the caller's Finished message, so no other connection can have the same ones.
/// </summary>
/// <remarks>.NET has no exporter of keying material (RFC 9266), which would serve the same purpose.</remarks>
/// <param name="inner">Belongs to this stream.</param>
internal sealed class HandshakeRecorder(Stream inner, bool isCaller) : Stream
{
    /// <summary>A handshake without a caller's certificate has a few KiB. Later bytes are not recorded.</summary>
    private const int MaxBytes = ushort.MaxValue;

    private ArrayBufferWriter<byte>? _recorded = new();

    public ReadOnlySpan<byte> Recorded => _recorded!.WrittenSpan;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => Length; set => throw new NotSupportedException(); }

    private bool RecordsReads => _recorded is not null && !isCaller;

    /// <summary>A silo may have read beyond the handshake, so the caller says how long that was.</summary>
    /// <exception cref="AuthenticationException">Fewer bytes have arrived.</exception>
    public ReadOnlySpan<byte> First(int count) =>
        count <= Recorded.Length ? Recorded[..count] : throw new AuthenticationException();

    public void End() => _recorded = null;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        RecordsReads ? ReadAndRecordAsync(buffer, cancellationToken) : inner.ReadAsync(buffer, cancellationToken);

    public override int Read(Span<byte> buffer)
    {
        int count = inner.Read(buffer);
        if (RecordsReads) Record(buffer[..count]);
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (isCaller) Record(buffer.Span);
        return inner.WriteAsync(buffer, cancellationToken);
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (isCaller) Record(buffer);
        inner.Write(buffer);
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override void Flush() => inner.Flush();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        inner.Dispose();
        base.Dispose(disposing);
    }

    private async ValueTask<int> ReadAndRecordAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        int count = await inner.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
        Record(buffer.Span[..count]);
        return count;
    }

    private void Record(ReadOnlySpan<byte> bytes)
    {
        if (_recorded is not { } recorded) return;
        recorded.Write(bytes[..Math.Min(bytes.Length, MaxBytes - recorded.WrittenCount)]);
    }
}
