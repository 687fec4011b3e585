using System.Net.Sockets;

namespace Orleans.Raft.Common;

/// <summary>A seed that answers, with its latest hello.</summary>
internal sealed record SeedContact(string Node, SeedHello Hello, SeedChannel Channel);

/// <summary>Keeps one connection to an address open, and knows which seed answers there.</summary>
internal sealed class SeedLink(HostAddress address, ClusterTls? tls)
{
    private const int QuickRetries = 50;

    private static readonly TimeSpan QuickPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HelloTimeout = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _tried = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile SeedContact? _contact;
    private volatile bool _isEnded;
    private int _failures;

    /// <summary>Where the next connection goes.</summary>
    public HostAddress Address { get; set; } = address;

    /// <summary>Null while no seed answers.</summary>
    public SeedContact? Contact => _contact is { Channel.Closed.IsCompleted: false } contact ? contact : null;

    /// <summary>Why the last connection failed.</summary>
    public string Problem { get; private set; } = "no answer yet";

    /// <summary>Whether the last attempt showed that nothing runs there: the name does not exist, or the port is
    /// closed.</summary>
    public bool IsAbsent { get; private set; }

    /// <summary>Whether the last attempt showed that the seed and this process have no credentials in common.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Completes when the first attempt has succeeded or failed.</summary>
    public Task Tried => _tried.Task;

    /// <summary>Makes the link close its connection after the next hello, without reconnecting.</summary>
    public void End() => _isEnded = true;

    /// <param name="lose">Gets the seed's node when a connection to it has closed.</param>
    public async Task RunAsync(
        Func<SeedHello> introduce, Action<SeedHello> hear, Action<string> lose, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested && !_isEnded)
        {
            try
            {
                using SeedChannel channel = await SeedChannel.ConnectAsync(Address, tls, stopping);
                await using CancellationTokenRegistration closing = stopping.Register(channel.Dispose);
                IsAbsent = false;
                await ExchangeHellosAsync(channel, introduce, hear);
            }
            catch (Exception failure) when (SeedStream.IsBroken(failure))
            {
                // A seed that only answers late may be busy.
                if (failure is IOException && _contact is { } lost) lose(lost.Node);
                IsRefused = failure is SeedRefusedException;
                IsAbsent = (failure as SocketException)?.SocketErrorCode
                    is SocketError.ConnectionRefused or SocketError.HostNotFound or SocketError.NoData;
                Problem = failure is TimeoutException or OperationCanceledException ? "no answer" : failure.Message;
                if (failure is IOException && _contact is null)
                    Problem = $"{Problem.TrimEnd('.')} (this may not be a seed's port, or the seed may require TLS "
                        + "or a different certificate)";
            }
            _contact = null;
            _tried.TrySetResult();
            await Task.WhenAny(Task.Delay(++_failures < QuickRetries ? QuickPeriod : Period, stopping));
        }
    }

    /// <summary>Throws when the connection breaks.</summary>
    private async Task ExchangeHellosAsync(SeedChannel channel, Func<SeedHello> introduce, Action<SeedHello> hear)
    {
        for (int withoutTable = 0; !_isEnded;)
        {
            SeedHello hello = SeedHello.Decode(
                await channel.CallAsync(SeedMessageKind.Hello, introduce().Encode(), HelloTimeout));
            _contact =
                new SeedContact(hello.Node ?? throw new InvalidDataException("it is not a seed"), hello, channel);
            (_failures, IsRefused) = (0, false);
            hear(hello);
            _tried.TrySetResult();
            // A new silo is not ready until its seed holds the table. A spare seed never does.
            bool awaitsNews = hello.Group is null || (!hello.HoldsTable && withoutTable++ < QuickRetries);
            await Task.WhenAny(channel.Closed, Task.Delay(awaitsNews ? QuickPeriod : Period));
        }
    }
}
