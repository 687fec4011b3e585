using System.Buffers;
using System.IO.Pipelines;

namespace Orleans.Raft.Common;

/// <summary>
/// The stream beneath TLS. .NET writes each record of 16 KiB on its own, and each would cost a system call and wake
/// the other end. So asynchronous writes are gathered here, and are sent only by <see cref="FlushAsync"/>.
/// </summary>
/// <param name="gathered">Writes to the same connection as <paramref name="output"/>.</param>
internal sealed class RecordStream(Stream input, Stream output, PipeWriter gathered) : Stream
{
    private const int SegmentBytes = 256 << 10;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => Length; set => throw new NotSupportedException(); }

    /// <summary>Disposing of the result leaves the pipes open.</summary>
    public static RecordStream Over(IDuplexPipe pipes) =>
        new(pipes.Input.AsStream(leaveOpen: true), pipes.Output.AsStream(leaveOpen: true), pipes.Output);

    /// <param name="connection">Belongs to the result.</param>
    public static RecordStream Over(Stream connection) =>
        new(connection, connection, PipeWriter.Create(connection, new(minimumBufferSize: SegmentBytes)));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        input.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        gathered.Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken) =>
        gathered.FlushAsync(cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => input.Read(buffer, offset, count);

    public override void Write(byte[] buffer, int offset, int count) => output.Write(buffer, offset, count);

    /// <summary>Blocking writes are sent at once.</summary>
    public override void Flush()
    {
    }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        input.Dispose();
        output.Dispose();
        base.Dispose(disposing);
    }
}
