namespace Orleans.Raft.Testing;

/// <summary>
/// Numbers the connections to a simulated database, and tracks which of them still work. Every method except
/// <c>Open</c> needs the database's lock.
/// </summary>
internal sealed class SimulatedConnections
{
    private long _opened;

    // Connections up to this number are cut.
    private long _cutUpTo;

    /// <summary>How many times the database was wiped.</summary>
    public short Life { get; private set; }

    public (short Life, long Number) Open() => (Life, Interlocked.Increment(ref _opened));

    public bool Works((short Life, long Number) connection) => connection.Life == Life && connection.Number > _cutUpTo;

    /// <summary>Cuts all existing connections until they are mended.</summary>
    public void CutAll() => _cutUpTo = _opened;

    public void Mend() => _cutUpTo = 0;

    /// <summary>Records a wipe, which ends all existing connections permanently.</summary>
    public void BeginNewLife() => Life++;
}
