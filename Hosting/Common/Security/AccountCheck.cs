using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>
/// The check of a caller's account needs Linux's tables of sockets, and Orleans' connection middleware, which
/// Orleans 11 removes.
/// </summary>
internal static partial class AccountCheck
{
    /// <summary>Call this if a silo relies on the check, and Orleans lacks the middleware.</summary>
    /// <exception cref="OrleansConfigurationException">The check would work on this system.</exception>
    public static void RefuseWithoutMiddleware()
    {
        if (!LocalAccounts.AreKnown) return;
        throw new OrleansConfigurationException("This version of Orleans.Raft does not work with Orleans without "
            + "SiloConnectionOptions: the silo could not keep the other accounts of this machine out. Use Orleans "
            + $"{OrleansTie.TestedVersions}, or a newer Orleans.Raft. To let all accounts in, set "
            + "OrleansRaft__Secret=none.");
    }

    /// <summary>Call this if a silo relies on the check.</summary>
    public static void WarnIfOff(ILogger logger)
    {
        if (LocalAccounts.AreHidden) LogOff(logger);
    }

    [LoggerMessage(311, LogLevel.Warning, "Every account of this machine can use this silo, because /proc/self/net "
        + "does not show who owns a connection. To keep other accounts out, set OrleansRaft:Secret.")]
    private static partial void LogOff(ILogger logger);
}
