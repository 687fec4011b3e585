using System.Net;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>How a silo works as a seed.</summary>
/// <param name="Directory">Holds one folder, which has the name of the seed's node.</param>
/// <param name="Listens">Where the seed listens.</param>
/// <param name="Address">Where others reach it.</param>
/// <param name="Replicas">How many seeds hold the table. Further seeds are spares.</param>
internal sealed record SeedSettings(
    string SiloName, string Directory, IPEndPoint Listens, HostAddress Address, int Replicas)
{
    /// <summary>After a seed has been unheard for this long, a spare takes its replica.</summary>
    public TimeSpan GoneAfter { get; init; } = TimeSpan.FromSeconds(10);

    public int Epoch { get; init; }

    /// <summary>How many of the seeds behind a shared name form a new group; null if they must not form one.</summary>
    public int? FirstSilos { get; init; }

    /// <summary>How long a new seed listens for the members of an existing group before it forms one.</summary>
    public TimeSpan ListenFirst { get; init; }
}
