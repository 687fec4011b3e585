namespace Orleans.Raft.Common;

/// <summary>Whether a process with a secret still allows plain traffic. Handshakes carry these numbers.</summary>
internal enum Closing : byte
{
    /// <summary>It allows none, but has not learned yet whether its cluster does.</summary>
    Undecided = 0,

    /// <summary>It allows plain traffic, because its cluster was open before the secret was set.</summary>
    Open = 1,

    Closed = 2,
}

/// <summary>A process's <see cref="Closing"/>. It only rises while the process runs. Thread-safe.</summary>
/// <param name="staysOpen">Whether the settings list <c>none</c> beside the secret.</param>
internal sealed class ClosingState(Closing first, bool staysOpen = false)
{
    private readonly Lock _lock = new();
    private volatile Closing _value = staysOpen ? Closing.Open : first;

    public event Action? Changed;

    public Closing Value => _value;

    /// <summary>What this process tells a silo in a handshake. A client's own state says nothing about the cluster.
    /// </summary>
    public Closing Announced => IsOfClient ? Closing.Undecided : _value;

    private bool IsOfClient { get; init; }

    /// <summary>Only its own settings let a client send plain traffic, whatever a silo says.</summary>
    public static ClosingState OfClient(bool listsNone) => new(Closing.Closed, listsNone) { IsOfClient = true };

    /// <summary>Follows a silo that has proven that it has the secret, or this silo's own decision.</summary>
    public void Follow(Closing other)
    {
        lock (_lock)
        {
            if (staysOpen || other <= _value || !Enum.IsDefined(other)) return;
            _value = other;
        }
        Changed?.Invoke();
    }
}
