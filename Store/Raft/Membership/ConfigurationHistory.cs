namespace Orleans.Raft.Core;

/// <summary>
/// The configuration as of the last compacted entry, followed by all later configurations in the log. The latest is in
/// force, whether or not it is committed. Raft §6; Thesis §4.1.
/// </summary>
internal sealed class ConfigurationHistory
{
    private readonly List<(LogIndex Index, Configuration Configuration)> _stack = [];
    private readonly FaultPoints _faults;

    /// <param name="index">The index at which <paramref name="start"/> is in force.</param>
    public ConfigurationHistory(LogIndex index, Configuration start, FaultPoints faults)
    {
        _stack.Add((index, start));
        _faults = faults;
        Voters = new VoterSet(start, faults);
    }

    public Configuration InForce => _stack[^1].Configuration;

    /// <summary>Computes quorums. Invariant: always reflects <see cref="InForce"/>.</summary>
    public VoterSet Voters { get; private set; }

    /// <summary>The index of the entry or snapshot that contains the current configuration.</summary>
    public LogIndex InForceIndex => _stack[^1].Index;

    /// <summary>
    /// The previous configuration, which takes effect again if the latest is truncated from the log. If the history
    /// holds only one configuration, returns that configuration.
    /// </summary>
    public Configuration Before => _stack[Math.Max(0, _stack.Count - 2)].Configuration;

    /// <summary>Takes note of the configurations among entries that were just appended; false if there are
    /// none.</summary>
    public bool Append(ReadOnlySpan<LogEntry> entries)
    {
        bool found = false;
        foreach (ref readonly LogEntry entry in entries)
        {
            if (entry.Kind != EntryKind.Configuration) continue;
            bool decoded = Configuration.TryDecode(entry.Payload.Span, out Configuration configuration);
            Invariant.Require(decoded, $"entry {entry} does not contain a valid configuration");
            _stack.Add((entry.Index, configuration));
            found = true;
        }

        if (found) UpdateVoters();
        return found;
    }

    /// <summary>Drops the configurations from <paramref name="index"/> on; false if there were none.</summary>
    public bool TruncateFrom(LogIndex index)
    {
        if (_faults.Has(FaultPoint.ConfigurationKeptAfterTruncation)) return false;
        int kept = _stack.Count;
        while (kept > 1 && _stack[kept - 1].Index >= index) kept--;
        bool found = kept < _stack.Count;
        _stack.RemoveRange(kept, _stack.Count - kept);
        if (found) UpdateVoters();
        return found;
    }

    /// <summary>
    /// Drops the configurations that were replaced at or before <paramref name="index"/>, since they can never apply
    /// again.
    /// </summary>
    public void Compact(LogIndex index)
    {
        int passed = 0;
        while (passed + 1 < _stack.Count && _stack[passed + 1].Index <= index) passed++;
        _stack.RemoveRange(0, passed);
    }

    /// <summary>Starts over with the configuration of a snapshot that replaced the log.</summary>
    public void Reset(LogIndex index, Configuration configuration)
    {
        if (_faults.Has(FaultPoint.SnapshotConfigurationIgnored)) configuration = _stack[0].Configuration;
        _stack.Clear();
        _stack.Add((index, configuration));
        UpdateVoters();
    }

    private void UpdateVoters() => Voters = new VoterSet(InForce, _faults);
}
