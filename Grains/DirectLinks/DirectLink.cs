using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// The direct link to one other silo. It consists of two connections, each of which carries one direction. A thread of
/// this link opens the incoming one, blocks on it, and runs the turns that its messages cause. So a message reaches its
/// replica without a switch between threads, and without the application's thread pool. Thread-safe.
/// </summary>
/// <remarks>
/// The reader opens its own connection because .NET hands a socket to its event thread at the first asynchronous call,
/// and a listener must make those. The log keeps its own thread: flushing on this one gained nothing, and slowed a lone
/// caller.
/// </remarks>
internal sealed class DirectLink(SiloAddress silo, ILinkPort port, ILinkHost host, TimeProvider time, ILogger logger)
    : IDisposable
{
    private const int LongPoolQueue = 256;

    private static readonly Backoff Retries = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(15));

    private readonly LinkRequests _asked = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly LinkPulse _pulse = new(time, () => host.IsEitherBusy(silo));
    private LinkWriter? _writer;

    // The earliest timestamp at which the incoming connection is opened; the largest one while it is open.
    private long _opensAt;
    private int _failures;

    /// <summary>Whether messages take this link now.</summary>
    public bool IsInUse => _pulse.IsAlive;

    public static bool IsBroken(Exception failure) => failure is IOException or SocketException or InvalidDataException
        or ObjectDisposedException or OperationCanceledException;

    /// <returns>Null if the frame must take another way. The task completes when the sender may send its next frame.</returns>
    public Task? TrySend(ReadOnlySpan<byte> frame)
    {
        if (FindWriter() is not { } writer || !writer.TryWrite(LinkMessageKind.Frame, 0, [], frame)) return null;
        Task caughtUp = writer.CaughtUp;
        // If the connection hangs, the sender must get its chance to take the other way.
        return caughtUp.IsCompleted ? caughtUp : Task.WhenAny(caughtUp, Task.Delay(LinkPulse.EchoLimit, time));
    }

    /// <returns>Null if the request must take another way.</returns>
    public Task<GroupReply>? TryAsk(GroupId group, GroupRequest request, AttemptTimer timer)
    {
        if (FindWriter() is not { } writer) return null;
        (uint number, TaskCompletionSource<GroupReply> reply) = _asked.Add();
        timer.Watch(reply);
        if (writer.TryWrite(LinkMessageKind.Request, number, LinkMessage.StartOf(group, request), request.Batch.Span))
            return reply.Task;
        _asked.Complete(number, GroupReply.Of(GroupReplyStatus.Unavailable));
        return null;
    }

    /// <summary>Sends on a connection that the other silo has opened, until either of them closes it.</summary>
    public async Task ServeAsync(Stream outgoing)
    {
        using var writer = new LinkWriter(outgoing, host.Loop, IsPoolLate);
        Interlocked.Exchange(ref _writer, writer)?.Dispose();
        try
        {
            // The other silo writes nothing, so this ends when the connection does.
            _ = await outgoing.ReadAsync(new byte[1], _closing.Token);
        }
        finally
        {
            if (Interlocked.CompareExchange(ref _writer, null, writer) == writer) _pulse.Reset();
        }
    }

    // The source is not disposed of, because the link's thread and tasks may still use its token.
    public void Dispose() => _closing.Cancel();

    private bool IsPoolLate() => host.IsEitherBusy(silo) && ThreadPool.PendingWorkItemCount > LongPoolQueue;

    /// <summary>Also does what keeps the link up, so that an unused link costs nothing.</summary>
    private LinkWriter? FindWriter()
    {
        long opensAt = Volatile.Read(ref _opensAt);
        if (opensAt != long.MaxValue && !_closing.IsCancellationRequested && time.GetTimestamp() >= opensAt
            && Interlocked.CompareExchange(ref _opensAt, long.MaxValue, opensAt) == opensAt)
            SharedWork.Start(static link => ((DirectLink)link!).OpenAsync(), this, TaskCreationOptions.None, TaskScheduler.Default);
        if (Volatile.Read(ref _writer) is not { } writer) return null;
        if (_pulse.TakePing() is { } ping) writer.TryWrite(LinkMessageKind.Ping, ping, [], []);
        return _pulse.IsAlive ? writer : null;
    }

    private async Task OpenAsync()
    {
        try
        {
            if (await host.AskForInvitationAsync(silo) is { } invitation)
            {
                new Thread(() => Read(invitation)) { IsBackground = true, Name = "raft-link" }.UnsafeStart();
                return;
            }
        }
        // Whatever has failed, Orleans' messages carry the frames until the next attempt.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            DirectLinkLog.NotOpened(logger, silo, failure.Message);
        }
        PauseOpening();
    }

    private void PauseOpening()
    {
        TimeSpan pause = Retries.After(++_failures);
        Volatile.Write(ref _opensAt, time.GetTimestamp() + (long)(pause.TotalSeconds * time.TimestampFrequency));
    }

    private void Read(LinkInvitation invitation)
    {
        bool wasOpen = false;
        try
        {
            using Stream incoming = port.Connect(invitation.Address, invitation.Ticket, _closing.Token);
            var reader = new LinkReader(incoming);
            while (reader.Fill() && host.IsMember(silo))
            {
                (_failures, wasOpen) = (0, true);
                TakeAll(reader);
            }
        }
        catch (Exception failure) when (IsBroken(failure))
        {
            DirectLinkLog.Ended(logger, silo, failure.Message);
        }
        // An exception that left this thread would end the process.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            DirectLinkLog.Failed(logger, failure, silo);
        }
        _pulse.Reset();
        if (wasOpen && !_closing.IsCancellationRequested) host.NoteDisconnected(silo);
        // A host that has lost its power never closes the outgoing connection.
        if (!host.IsMember(silo)) Dispose();
        _asked.Abandon();
        PauseOpening();
    }

    /// <summary>All messages that have arrived are delivered before any replica runs, so they share its turn.</summary>
    private void TakeAll(LinkReader reader)
    {
        host.Loop.BeginVisit();
        try
        {
            while (reader.TryRead(out LinkMessage message)) Take(message);
        }
        finally
        {
            host.Loop.EndVisit();
        }
    }

    private void Take(LinkMessage message)
    {
        switch (message.Kind)
        {
            case LinkMessageKind.Frame: host.Receive(message.Body); break;
            case LinkMessageKind.Request: Execute(message.Number, message.ReadRequest()); break;
            case LinkMessageKind.Reply: _asked.Complete(message.Number, message.ReadReply()); break;
            case LinkMessageKind.Ping: _writer?.TryWrite(LinkMessageKind.Echo, message.Number, [], []); break;
            case LinkMessageKind.Echo: _pulse.NoteEcho(message.Number); break;
        }
    }

    private void Execute(uint number, (GroupId Group, GroupRequest Request) asked)
    {
        if (host.ExecuteAsync(asked.Group, asked.Request) is not { } execution)
        {
            Reply(number, GroupReply.Of(GroupReplyStatus.Unavailable));
            return;
        }
        _ = execution.ContinueWith(
            done => Reply(number, done.IsCompletedSuccessfully ? done.Result : GroupReply.Of(GroupReplyStatus.Unknown)),
            CancellationToken.None, TaskContinuationOptions.None, host.Loop);
    }

    /// <summary>If the reply cannot be sent, the connection is gone, and the caller knows no outcome.</summary>
    private void Reply(uint number, in GroupReply reply) =>
        _writer?.TryWrite(LinkMessageKind.Reply, number, LinkMessage.StartOf(reply), reply.Answers.Span);
}

internal static partial class DirectLinkLog
{
    [LoggerMessage(580, LogLevel.Debug, "The direct link from {Silo} has ended: {Why}")]
    public static partial void Ended(ILogger logger, SiloAddress silo, string why);

    [LoggerMessage(581, LogLevel.Error, "A message on the direct link from {Silo} could not be processed")]
    public static partial void Failed(ILogger logger, Exception failure, SiloAddress silo);

    [LoggerMessage(582, LogLevel.Debug, "No direct link from {Silo} could be opened: {Why}")]
    public static partial void NotOpened(ILogger logger, SiloAddress silo, string why);
}
