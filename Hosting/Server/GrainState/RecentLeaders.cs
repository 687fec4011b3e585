namespace Orleans.Raft.Server;

/// <summary>
/// The silos that lead the states of a class's latest new grains. A silo that is not among them would get no grains
/// from a placement by state: it may store no data, or have started only just now. Thread-safe.
/// </summary>
internal sealed class RecentLeaders
{
    /// <summary>Among so many grains for each silo, a silo with half its share of the leaders is almost surely found.
    /// </summary>
    private const int GrainsPerSilo = 32;

    private readonly Lock _lock = new();

    // For each silo, the number of the last grain whose state it led.
    private readonly Dictionary<SiloAddress, long> _lastGrains = [];
    private long _grains;

    /// <summary>Records a grain's leader, and returns whether each of the silos has led a recent grain's state.
    /// </summary>
    public bool AddAndCheck(SiloAddress leader, SiloAddress[] silos)
    {
        lock (_lock)
        {
            // Silos that have gone must not stay for ever.
            if (_lastGrains.Count > (4 * silos.Length) + GrainsPerSilo) _lastGrains.Clear();
            _lastGrains[leader] = ++_grains;
            long oldest = Math.Max(1, _grains - (GrainsPerSilo * silos.Length));
            return Array.TrueForAll(silos, silo => _lastGrains.GetValueOrDefault(silo) >= oldest);
        }
    }
}
