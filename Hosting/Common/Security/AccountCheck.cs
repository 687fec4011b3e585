using Orleans.Raft.Extensions;

namespace Orleans.Raft.Common;

/// <summary>The check of a caller's account needs Orleans' connection middleware, which Orleans 11 removes.</summary>
internal static class AccountCheck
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
}
