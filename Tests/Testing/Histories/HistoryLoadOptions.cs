using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Histories;

/// <summary>What a load does.</summary>
/// <param name="Keys">The keys, each with the name of the group that owns it.</param>
public sealed record HistoryLoadOptions(IReadOnlyList<(string Partition, string Key)> Keys)
{
    public int Seed { get; init; } = 1;

    /// <summary>The number of clients. Each has one operation in flight.</summary>
    public int Clients { get; init; } = 8;

    /// <summary>How often gets, puts, appends, deletes, compare-and-sets and scans are drawn.</summary>
    public IReadOnlyList<int> Weights { get; init; } = [8, 4, 4, 2, 4, 2];

    /// <summary>The percentage of reads that rely on the leader's lease; the others ask a majority.</summary>
    public int LeaseReadPercent { get; init; } = 30;

    /// <summary>The time that pictures show; the default is the system's.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Keys with the groups that own them.</summary>
    public static HistoryLoadOptions For(ClusterStatus status, params string[] keys) =>
        new([.. keys.Select(key => (PartitionOf(status, key), key))]);

    /// <summary>
    /// A load with so many callers that an Orleans client sends their calls in convoys and bundles. If several silos
    /// lead, the client also confirms gets by witnesses. Of the calls, 95 % are gets, and the rest are puts and
    /// compare-and-sets. The keys are spread over all groups of a new cluster.
    /// </summary>
    public static HistoryLoadOptions Busy(ClusterStatus status) =>
        For(status, [.. "#*07>ELSahov}".Select(first => $"{first}-busy")]) with
        {
            Clients = 128,
            Weights = [38, 1, 0, 0, 1, 0],
            LeaseReadPercent = 0,
        };

    private static string PartitionOf(ClusterStatus status, string key)
    {
        byte[] bytes = Linearizability.Operation.Bytes(key);
        return status.Groups.Single(group => bytes.AsSpan().SequenceCompareTo(group.Start.Span) >= 0
            && (group.End.Length == 0 || bytes.AsSpan().SequenceCompareTo(group.End.Span) < 0)).Group.ToString();
    }
}
