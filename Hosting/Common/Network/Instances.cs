namespace Orleans.Raft.Common;

/// <summary>The setting <c>OrleansRaft:Instance</c>, which keeps instances of an application on one machine apart.</summary>
internal static class Instances
{
    /// <summary>The gateway's port then stays below those that Linux gives to outgoing connections.</summary>
    public const int Max = 99;

    /// <summary>How far an instance's ports lie above those of instance 0.</summary>
    public static int PortOffset(int instance) => 10 * instance;
}
