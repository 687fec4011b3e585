using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Logs refusals. Refused processes try again many times a second, so the same refusal is logged once in ten
/// seconds. Thread-safe.</summary>
internal sealed partial class SecurityLog(ILogger logger)
{
    public const string Category = "Orleans.Raft.Security";

    private const int MaxPerPeriod = 1000;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _logged = [];
    private readonly LogThrottle _repeats = new(TimeProvider.System, TimeSpan.FromSeconds(10), startsOpen: true);

    public void RefusedConnection(EndPoint? caller, string port, string why)
    {
        if (IsNew($"{(caller as IPEndPoint)?.Address} {port} {why}")) LogConnection(logger, caller, port, why);
    }

    public void RefusedCall(string caller, string call, string needed)
    {
        if (IsNew($"{caller} {call}")) LogCall(logger, call, caller, needed);
    }

    public void NotConnected(EndPoint? silo, string why)
    {
        if (IsNew($"{silo} {why}")) LogNotConnected(logger, silo, why);
    }

    [LoggerMessage(300, LogLevel.Information, "The files of {Settings} have changed, and the new {What} are in use.")]
    public static partial void Reloaded(ILogger logger, string[] settings, string what);

    [LoggerMessage(301, LogLevel.Warning, "The previous {What} stay in use: {Why}")]
    public static partial void NotReloaded(ILogger logger, string what, string why);

    [LoggerMessage(302, LogLevel.Warning, "The certificate in OrleansRaft:TlsCert is valid only until {End:u}. Replace "
        + "its files; no restart is needed.")]
    public static partial void Expires(ILogger logger, DateTime end);

    [LoggerMessage(307, LogLevel.Warning, "The certificate in OrleansRaft:TlsCert is valid only until {End:u}, when its "
        + "authority {Authority} expires. Renew that authority in TlsCert or TlsCa; no restart is needed.")]
    public static partial void AuthorityExpires(ILogger logger, DateTime end, string authority);

    [LoggerMessage(304, LogLevel.Warning, "Refused a connection from {Caller} to the {Port} port: {Why}.")]
    private static partial void LogConnection(ILogger logger, EndPoint? caller, string port, string why);

    [LoggerMessage(305, LogLevel.Warning, "Refused {Call} from {Caller}: only {Needed} may do that.")]
    private static partial void LogCall(ILogger logger, string call, string caller, string needed);

    [LoggerMessage(306, LogLevel.Warning, "No connection to the silo at {Silo}: {Why}.")]
    private static partial void LogNotConnected(ILogger logger, EndPoint? silo, string why);

    private bool IsNew(string refusal)
    {
        lock (_lock)
        {
            if (_repeats.TryPass()) _logged.Clear();
            return _logged.Count < MaxPerPeriod && _logged.Add(refusal);
        }
    }
}
