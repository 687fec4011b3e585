using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Decides whether bundles of linearizable reads that leave together can be each other's witnesses. Only silos that get
/// a bundle anyway are asked, so witnesses cost no message. A wrong plan costs time, but never safety. Thread-safe.
/// </summary>
internal sealed class WitnessPlanner(IWitnessCalls calls, OrleansRaftClientOptions options, TimeProvider time)
{
    /// <summary>
    /// After witnesses have failed to confirm a read, the client sends this many sets of bundles without them. A
    /// witness that is slow or cut off from its leader would otherwise make every read take two trips.
    /// </summary>
    public const int PausedDepartures = 16;

    private readonly Lock _lock = new();
    private int _departuresLeft;
    private volatile Lazy<Dictionary<GroupId, string[]>> _voters = new([]);

    /// <summary>Learns which silos hold the voters of each group.</summary>
    public void Learn(RangeMap ranges) => _voters = new(() => ranges.Groups.DistinctBy(group => group.Group)
        .ToDictionary(group => group.Group, string[] (group) =>
            [.. group.Replicas.Where(one => one.Role == ReplicaRole.Voter).Select(one => one.Node.Value)]));

    /// <summary>Returns a sender for these bundles; null if they should be sent without witnesses.</summary>
    public WitnessedReads? Plan(IReadOnlyList<IReadOnlyList<WaitingBatch>> bundles)
    {
        if (!options.WitnessedReads || bundles.Count < 2) return null;
        lock (_lock)
        {
            if (_departuresLeft > 0)
            {
                _departuresLeft--;
                return null;
            }
        }
        return ChooseWitnesses(bundles) is { } askedAbout
            ? new WitnessedReads(calls, askedAbout, bundles.Count, Pause, time)
            : null;
    }

    private void Pause()
    {
        lock (_lock) _departuresLeft = PausedDepartures;
    }

    /// <returns>
    /// For each grain key of the bundles, the groups that its silo should testify for. Null if the bundles do not reach
    /// a majority of every group.
    /// </returns>
    private Dictionary<long, List<uint>>? ChooseWitnesses(IReadOnlyList<IReadOnlyList<WaitingBatch>> bundles)
    {
        Dictionary<string, long> keyOfSilo = [];
        Dictionary<long, List<uint>> askedAbout = [];
        foreach (IReadOnlyList<WaitingBatch> bundle in bundles)
        {
            if (bundle[0].Gateway is not { IsWitness: true, Silo: { } silo, Key: var key }) return null;
            keyOfSilo[silo] = key;
            askedAbout[key] = [];
        }
        Dictionary<GroupId, string[]> voters = _voters.Value;
        foreach (WaitingBatch batch in bundles.SelectMany(static bundle => bundle))
        {
            if (!voters.TryGetValue(batch.Group, out string[]? silos)) return null;
            int reached = 0;
            foreach (string silo in silos)
            {
                if (!keyOfSilo.TryGetValue(silo, out long key)) continue;
                reached++;
                if (key != batch.Gateway.Key) askedAbout[key].Add(batch.Group.Value);
            }
            if (reached <= silos.Length / 2) return null;
        }
        return askedAbout;
    }
}
