using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

/// <summary>
/// Makes sure that a running silo never stops writing heartbeats for long, so that other silos can tell it from a dead
/// one. After a failed heartbeat, Orleans itself would wait up to 64 s. A heartbeat that hangs would fail only after
/// 30 s, which is Npgsql's command timeout.
/// </summary>
internal sealed class HeartbeatMembershipTable(IMembershipTable inner, TimeProvider time, ILogger logger)
    : ForwardingMembershipTable(inner)
{
    /// <summary>How long Orleans waits for one heartbeat before it goes on to the next.</summary>
    public static readonly TimeSpan WriteLimit = TimeSpan.FromSeconds(3);

    private bool _isWritten = true;

    /// <summary>Never fails, so Orleans writes the next heartbeat after the usual period.</summary>
    public override async Task UpdateIAmAlive(MembershipEntry entry)
    {
        try
        {
            await Inner.UpdateIAmAliveAsync(entry).WaitAsync(WriteLimit, time);
            _isWritten = true;
        }
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            if (_isWritten) HeartbeatLog.NotWritten(logger, failure.Message);
            _isWritten = false;
        }
    }
}

internal static partial class HeartbeatLog
{
    [LoggerMessage(140, LogLevel.Warning, "This silo cannot write its heartbeat to the membership table and keeps trying. "
        + "While that lasts, no silo can join the cluster: {Why}")]
    public static partial void NotWritten(ILogger logger, string why);
}
