using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Orleans.Raft.Common;

/// <summary>The calling end of one connection to a seed. Any number of calls may be under way.</summary>
internal sealed class SeedChannel : IDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly SeedStream _stream;
    private readonly ConcurrentDictionary<int, TaskCompletionSource<ReadOnlyMemory<byte>>> _calls = new();
    private int _lastCall;
    private bool _isRefused;

    private SeedChannel(SeedStream stream)
    {
        _stream = stream;
        Closed = ReadAnswersAsync();
    }

    /// <summary>Completes with the reason when the connection has ended.</summary>
    public Task<string> Closed { get; }

    /// <summary>Resolves the host's name anew, and connects.</summary>
    public static async Task<SeedChannel> ConnectAsync(HostAddress address, ClusterTls? tls,
        CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ConnectTimeout);
        Socket socket = await HostDialer.ConnectAsync(address, HostNames.OfMachine, limit.Token);
        try
        {
            return new SeedChannel(await SeedStream.CallAsync(socket, tls, limit.Token));
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public Task SendFrameAsync(ReadOnlyMemory<byte> frame) =>
        _stream.SendAsync(new SeedMessage(SeedMessageKind.Frame, 0, frame));

    /// <exception cref="TimeoutException">No answer came in time.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    public async Task<ReadOnlyMemory<byte>> CallAsync(SeedMessageKind kind, byte[] body, TimeSpan timeout)
    {
        int call = Interlocked.Increment(ref _lastCall);
        var answer = new TaskCompletionSource<ReadOnlyMemory<byte>>(TaskCreationOptions.RunContinuationsAsynchronously);
        _calls[call] = answer;
        try
        {
            _ = _stream.SendAsync(new SeedMessage(kind, call, body));
            await Task.WhenAny(answer.Task, Closed).WaitAsync(timeout);
            if (answer.Task.IsCompleted) return await answer.Task;
            throw _isRefused ? new SeedRefusedException(await Closed) : new IOException(await Closed);
        }
        finally
        {
            _calls.TryRemove(call, out _);
            answer.TrySetCanceled();
        }
    }

    public void Dispose() => _stream.Dispose();

    private async Task<string> ReadAnswersAsync()
    {
        try
        {
            while (await _stream.ReadAsync(CancellationToken.None) is { Kind: SeedMessageKind.Answer } answer)
                _calls.GetValueOrDefault(answer.Call)?.TrySetResult(answer.Body);
            return "it is not a seed";
        }
        catch (Exception failure) when (SeedStream.IsBroken(failure))
        {
            _isRefused = failure is SeedRefusedException;
            return failure is EndOfStreamException ? "it closed the connection" : failure.Message;
        }
    }
}
