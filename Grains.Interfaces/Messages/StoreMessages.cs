using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The reply to a batch.</summary>
/// <param name="Status">The store's <c>GroupReplyStatus</c>.</param>
/// <param name="Answers">One answer for each command or read, in the store's own format; empty if there is no
/// answer.</param>
/// <param name="LeaderHint">The node believed to lead the group; null if unknown.</param>
/// <param name="ServedBy">The silo that took the call. From this a client learns which silo its gateway is.</param>
/// <param name="Reason">Why the asked replica cannot serve, in words; null if the status is enough.</param>
/// <param name="LeaderSilo">The silo that hosts the hinted node; null if unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.GroupReply")]
public sealed record GroupReplyMessage(
    [property: Id(0)] byte Status, [property: Id(1)] byte[] Answers, [property: Id(2)] string? LeaderHint,
    [property: Id(3)] string ServedBy, [property: Id(4)] string? Reason = null,
    [property: Id(5)] string? LeaderSilo = null)
{
    /// <summary>Always set by <see cref="IBundleGrain"/>. Only clients of 0.8.0 still ask for it.</summary>
    [Id(6)]
    public bool TakesBundles { get; init; }

    /// <summary>Whether that silo has <see cref="IWitnessGrain"/>, and its replicas can be witnesses.</summary>
    [Id(7)]
    public bool IsWitness { get; init; }

    /// <summary>Whether that silo is cut off from the others. Only <see cref="IBundleGrain.Collect"/> sets it.</summary>
    [Id(8)]
    internal bool IsCutOff { get; init; }

    /// <summary>How many silos are up. Only <see cref="IBundleGrain.Collect"/> sets it.</summary>
    [Id(9)]
    internal int Silos { get; init; }
}

/// <summary>Which group owns which keys, in the store's own formats.</summary>
/// <param name="Groups">The descriptors of all groups. Together they cover all keys.</param>
/// <param name="Version">Changes whenever the silo learns something new.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.Routes")]
public sealed record RoutesMessage(
    [property: Id(0)] byte[][] Groups, [property: Id(1)] byte[]? Limits, [property: Id(2)] Guid Version)
{
    /// <summary>The cluster's feature level (<c>RangeMap.Level</c>).</summary>
    [Id(3)]
    public int Level { get; init; }

    /// <summary>The id that the cluster got when it formed.</summary>
    [Id(4)]
    public Guid Cluster { get; init; }

    /// <summary>
    /// How long the silo tries a call of <see cref="IKvGrain"/>. Null unless a client may send such calls in batches,
    /// which it may not while a silo has an incoming call filter of the application.
    /// </summary>
    [Id(5)]
    internal TimeSpan? BatchedCallTimeout { get; init; }

    // Id 6 is retired.
}

/// <summary>The cluster as its nodes see it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.ClusterView")]
public sealed record ClusterViewMessage([property: Id(0)] byte[]? Formation, [property: Id(1)] SiloViewMessage[] Silos)
{
    /// <summary>The background jobs of all silos. Null before the cluster has formed.</summary>
    [Id(2)]
    internal JobMessage[]? Jobs { get; init; }

    /// <summary>The silos that have not told their jobs. Null before the cluster has formed.</summary>
    [Id(3)]
    internal string[]? SilentSilos { get; init; }
}

/// <summary>How a background job has fared on one silo.</summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.Job")]
internal sealed record JobMessage([property: Id(0)] string Name, [property: Id(1)] string Silo,
    [property: Id(2)] DateTimeOffset? LastSuccess, [property: Id(3)] string? LastError,
    [property: Id(4)] DateTimeOffset? LastErrorAt, [property: Id(5)] bool IsFailing);

/// <summary>The status of one node and its replicas. <paramref name="Node"/> is null if the node did not
/// answer.</summary>
/// <param name="Silo">The node's name. This is also the name of its silo, unless the node is a slot (a node that any
/// silo can host).</param>
/// <param name="Host">If the node is a slot, the silo that hosts it; null if none does.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.SiloView")]
public sealed record SiloViewMessage(
    [property: Id(0)] string Silo, [property: Id(1)] NodeStatusMessage? Node, [property: Id(2)] PeerInfo[] Peers,
    [property: Id(3)] string? Host = null)
{
    /// <summary>Whether a node that does not serve yet has the data of a store.</summary>
    [Id(4)]
    public bool HasStore { get; init; }

    /// <summary>
    /// The node's events. Each has four lines: the time in UTC ticks, the other node,
    /// <c>down</c> or <c>back</c>, and the text.
    /// </summary>
    [Id(5)]
    internal string[]? Events { get; init; }

    /// <summary>What the silo does about the restore of a new store.</summary>
    [Id(8)] // Ids 6 and 7 are retired.
    internal byte RestoreStance { get; init; }

    /// <summary>Whether the silo is certain that no restore is unfinished. A silo that skips this field still sees that it serves.</summary>
    [Id(9)]
    internal bool Vouches { get; init; }

    /// <summary>If the silo vouches: the version that every group had reached when the store began to serve.</summary>
    [Id(10)]
    internal long EndVersion { get; init; }
}

/// <summary>A silo's storage and memory.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.NodeStatus")]
public sealed record NodeStatusMessage(
    [property: Id(0)] long LogBytes, [property: Id(1)] int Snapshots, [property: Id(2)] long MemoryBytes,
    [property: Id(3)] string? Problem)
{
    /// <summary>The silo's software version. For it and the following members, see <c>NodeHealth</c>.</summary>
    [Id(4)]
    public string? Version { get; init; }

    [Id(5)]
    public long? DiskFreeBytes { get; init; }

    [Id(6)]
    public long? DiskReserveBytes { get; init; }

    [Id(7)]
    public TimeSpan? SlowestFlush { get; init; }

    /// <summary>The time on the node's clock when it answered.</summary>
    [Id(8)]
    public DateTimeOffset? Time { get; init; }

    /// <summary>How far the node's clock was ahead of the clock of the silo that asked for the status.</summary>
    [Id(9)]
    public TimeSpan? ClockOffset { get; init; }

    [Id(10)]
    public DateTimeOffset? CertificateEnd { get; init; }

    [Id(11)]
    public string? Notice { get; init; }

    [Id(12)]
    public long? MemoryLimitBytes { get; init; }

    [Id(13)]
    public long? MemoryRoomBytes { get; init; }

    /// <summary>Null if the node keeps its rows in memory.</summary>
    [Id(14)]
    public long? EngineDiskBytes { get; init; }

    [Id(15)]
    public long EngineCacheBytes { get; init; }

    [Id(16)]
    public long CacheHits { get; init; }

    [Id(17)]
    public long CacheMisses { get; init; }

    [Id(18)]
    public bool EngineSlowsWrites { get; init; }

    [Id(19)]
    public string[]? DirectLinks { get; init; }

    /// <summary>Long work, each as three lines: its name, the share that is done, and the seconds left if known.</summary>
    [Id(20)]
    public string[]? Work { get; init; }

    [Id(21)]
    public string? WhyOverloaded { get; init; }

    [Id(22)]
    public string? WhySlow { get; init; }

    [Id(23)]
    internal bool? IsEncrypted { get; init; }
}

/// <summary>The status of a replica.</summary>
/// <param name="Incarnation">Grows each time the replica's storage is opened, for as long as its disk exists.</param>
/// <param name="Activations">How often its grain was activated since its silo opened the node.</param>
/// <param name="Descriptor">The group's range and replicas, in the store's own format.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.PeerInfo")]
public sealed record PeerInfo(
    [property: Id(0)] uint Group, [property: Id(1)] string Role, [property: Id(2)] ulong Term,
    [property: Id(3)] ulong Commit, [property: Id(4)] ulong Applied, [property: Id(5)] string? Leader,
    [property: Id(6)] string? Reason, [property: Id(7)] ulong Incarnation, [property: Id(8)] int Activations,
    [property: Id(9)] byte[] Descriptor);

/// <summary>Converts payloads to the byte arrays that Orleans sends.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Payload
{
    /// <summary>The underlying array if it holds exactly these bytes; otherwise a copy.</summary>
    public static byte[] Of(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment) && segment.Array is { } array
        && segment.Offset == 0 && segment.Count == array.Length
            ? array
            : bytes.ToArray();
}
