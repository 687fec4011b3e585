namespace Orleans.Raft.Extensions;

/// <summary>
/// Says whether this silo refuses all calls of its application, as a standby does. Such a call fails only at its
/// deadline, so the host's start must not wait for one. Only silos have this service.
/// </summary>
internal sealed class StoreClosure(Func<string?> findReason)
{
    /// <summary>Null unless the silo is closed.</summary>
    public string? Reason => findReason();
}
