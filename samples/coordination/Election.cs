using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Coordination;

/// <summary>Elects one of several candidates. If the leader dies, another can take over after at most one
/// term.</summary>
public sealed class Election(IKeyValueStore store, string name, string candidate, TimeSpan term)
{
    private long _version; // 0 if the last campaign was lost.
    private long _started;

    /// <summary>
    /// Whether this candidate is the leader. The term is measured on the local clock, and ends before another candidate
    /// can win. If a pause between this check and a write would be harmful, make the write conditional, as
    /// <see cref="StoreLock.WriteAsync"/> does.
    /// </summary>
    public bool IsLeader => _version > 0 && TimeProvider.System.GetElapsedTime(_started) < term;

    /// <summary>Stands for election, or prolongs the leader's term. Every candidate calls this three times a term.</summary>
    public async Task<bool> CampaignAsync()
    {
        long started = TimeProvider.System.GetTimestamp();
        WriteResult vote = await store.PutAsync(name, candidate, ifVersion: _version, term);
        (_version, _started) = (vote.Applied ? vote.Version : 0, started);
        return vote.Applied;
    }
}
