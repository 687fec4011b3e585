using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Common;

/// <summary>What is known about a host's name.</summary>
/// <param name="Addresses">After a failure, the last good answer, if that still counts.</param>
/// <param name="Failure">Why the latest look-up failed; null if it succeeded.</param>
internal sealed record HostAnswer(IPAddress[] Addresses, SocketException? Failure = null)
{
    /// <summary>Whether the name server has said that the name does not exist.</summary>
    public bool IsMissing => Failure?.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData;
}

/// <summary>
/// Resolves all host names of silos. A name keeps its last good answer for as long as the name server fails, because
/// the silos may be fine. Thread-safe.
/// </summary>
/// <param name="lookUp">Asks the name server. It blocks, and throws a <see cref="SocketException"/>.</param>
internal sealed class HostNames(Func<string, IPAddress[]> lookUp, TimeProvider time)
{
    /// <summary>
    /// How long a name that no longer exists keeps its addresses. A name server that has just started may deny a name,
    /// and some resolvers report a failure in the same way.
    /// </summary>
    internal static readonly TimeSpan MissingLimit = TimeSpan.FromSeconds(30);

    /// <summary>How long a caller waits for a new answer if there is an earlier one.</summary>
    internal static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, (HostAnswer Answer, long? MissingSince)> _known = [];
    private readonly Dictionary<string, Task<HostAnswer>> _lookUps = [];

    /// <summary>Uses this machine's resolver.</summary>
    public static HostNames OfMachine { get; } = new(Dns.GetHostAddresses, TimeProvider.System);

    /// <summary>A host's addresses, for callers that cannot await; none if its name does not resolve.</summary>
    public IPAddress[] Resolve(string host) => LookUp(host).Addresses;

    /// <summary>Does not wait for a name server that hangs, unless the name has no addresses yet.</summary>
    public async Task<HostAnswer> ResolveAsync(string host, CancellationToken cancellationToken = default)
    {
        if (IPAddress.TryParse(host, out IPAddress? written)) return new([written]);
        Task<HostAnswer>? asking;
        HostAnswer? last;
        lock (_lock)
        {
            last = _known.GetValueOrDefault(host).Answer;
            // A look-up can block for many seconds, which a thread of the application's pool must not.
            if (!_lookUps.TryGetValue(host, out asking) || asking.IsCompleted)
                _lookUps[host] = asking = Task.Factory.StartNew(
                    () => LookUp(host), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        if (last is not { Addresses.Length: > 0 }) return await asking.WaitAsync(cancellationToken);
        try
        {
            return await asking.WaitAsync(RefreshTimeout, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            return last;
        }
    }

    private HostAnswer LookUp(string host)
    {
        HostAnswer answer;
        try
        {
            answer = lookUp(host) is { Length: > 0 } found ? new(found) : new([], new((int)SocketError.NoData));
        }
        catch (SocketException failure)
        {
            answer = new([], failure);
        }
        lock (_lock)
        {
            (HostAnswer? last, long? missingSince) = _known.GetValueOrDefault(host);
            if (answer.Failure is null) missingSince = null;
            else if (answer.IsMissing) missingSince ??= time.GetTimestamp();
            bool isGone = answer.IsMissing && time.GetElapsedTime(missingSince!.Value) >= MissingLimit;
            if (answer.Failure is not null && last is not null && !isGone)
                answer = answer with { Addresses = last.Addresses };
            _known[host] = (answer, missingSince);
            return answer;
        }
    }
}
