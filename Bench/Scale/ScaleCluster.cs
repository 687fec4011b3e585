using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Three processes of the program <c>Silo</c>, and a client of them.</summary>
internal sealed class ScaleCluster : IAsyncDisposable
{
    /// <summary>The silo that is killed and refilled.</summary>
    public const int Victim = SiloCluster.Count - 1;

    /// <summary>Ends the name of the folder in which a silo keeps its list of silos.</summary>
    private const string Clustering = ".clustering";

    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan s_callTimeout = TimeSpan.FromSeconds(60);

    private readonly SiloClient _client;

    private ScaleCluster(string directory, SiloCluster silos, SiloClient client) =>
        (DataDirectory, Silos, _client) = (Path.Combine(directory, "data"), silos, client);

    public string DataDirectory { get; }

    public string VictimDirectory => Path.Combine(DataDirectory, SiloCluster.NameOf(Victim));

    public SiloCluster Silos { get; }

    public IKeyValueStore Store => _client.Silos.Store;

    public IClusterAdministration Administration => _client.Silos.Administration;

    public IEnumerable<int> ProcessIds => Enumerable.Range(0, SiloCluster.Count).Select(Silos.ProcessIdOf);

    /// <summary>Starts the silos on the data that a directory has, if any, and waits until they are ready.</summary>
    public static async Task<ScaleCluster> StartAsync(
        ScalePlan plan, string directory, string[] options, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(directory);
        // These folders list the ports of an earlier run.
        foreach (string folder in Directory.CreateDirectory(Path.Combine(directory, "data")).GetDirectories($"*{Clustering}").Select(one => one.FullName))
            Directory.Delete(folder, recursive: true);
        SiloCluster silos = CreateSilos(directory, plan.Silo, options);
        try
        {
            silos.StartMissing();
            await silos.ReadyAsync(s_patience, cancellationToken);
            return new ScaleCluster(
                directory, silos, await SiloClient.ConnectAsync(silos.Gateways, s_callTimeout, cancellationToken));
        }
        catch
        {
            silos.Dispose();
            throw;
        }
    }

    /// <summary>Prepares silos with seeds, as in production. Only such silos have direct links.</summary>
    /// <param name="program">The assembly of the silo program; null for the one that is built beside this.</param>
    public static SiloCluster CreateSilos(string directory, string? program, string[] options)
    {
        var silos = new SiloCluster(directory, options);
        int[] seeds = [.. Enumerable.Range(0, SiloCluster.Count).Select(_ => Ports.FreePort())];
        // One more may join later.
        for (int silo = 0; silo <= SiloCluster.Count; silo++)
        {
            silos.UseArguments(silo, "--seeds", string.Join(',', seeds.Select(port => $"127.0.0.1:{port}")),
                "--seed-port", $"{(silo < seeds.Length ? seeds[silo] : Ports.FreePort())}");
            if (program is not null) silos.UseProgram(silo, program);
        }
        return silos;
    }

    /// <summary>Removes all files of the victim, which must have been killed.</summary>
    public void EmptyVictimDisk()
    {
        foreach (string folder in (string[])[VictimDirectory, VictimDirectory + Clustering]) Directory.Delete(folder, recursive: true);
    }

    /// <summary>Reads a row of every group through one silo's gateway alone.</summary>
    public async Task ReadThroughAsync(int silo, ClusterStatus status, CancellationToken cancellationToken)
    {
        await using SiloClient client =
            await SiloClient.ConnectAsync(Silos.Gateways.Split(',')[silo], s_callTimeout, cancellationToken);
        await Task.WhenAll(status.Groups.Select(group =>
            client.Silos.Store.GetAsync(KeyOf(group), cancellationToken: cancellationToken)));
    }

    /// <summary>Waits until a group begins to copy a replica.</summary>
    public async Task WaitForLearnerAsync(TimeSpan period, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        while (!(await Administration.GetStatusAsync(cancellationToken)).Members
            .Any(group => group.Descriptor.Replicas.Any(replica => replica.Role == ReplicaRole.Learner)))
        {
            if (Stopwatch.GetElapsedTime(began) > s_patience)
                throw new BenchException($"No copy has begun within {s_patience.TotalMinutes} minutes.");
            await Task.Delay(period, cancellationToken);
        }
    }

    /// <summary>Waits until the victim votes in every group, and has applied what was committed earlier.</summary>
    public async Task WaitForVictimAsync(ClusterStatus earlier, TimeSpan period, CancellationToken cancellationToken)
    {
        var victim = new NodeName(SiloCluster.NameOf(Victim));
        Dictionary<GroupId, LogIndex> commits = earlier.Groups.ToDictionary(group => group.Group, group => group.Commit);
        long began = Stopwatch.GetTimestamp();
        while (await Administration.GetStatusAsync(cancellationToken) is var status
            && (status.Members.Count < commits.Count || !status.Members.All(HasVictim)))
        {
            if (Stopwatch.GetElapsedTime(began) > s_patience)
                throw new BenchException($"{victim} has not caught up within {s_patience.TotalMinutes} minutes.");
            await Task.Delay(period, cancellationToken);
        }

        bool HasVictim(GroupReplicas group) =>
            group.Descriptor.Replicas.Any(replica => replica.Node == victim && replica.Role == ReplicaRole.Voter)
            && group.Replicas.Any(replica => replica.Node == victim && replica.Role is "follower" or "leader"
                && replica.Applied >= commits.GetValueOrDefault(replica.Group));
    }

    /// <summary>A key in a group's range.</summary>
    public static byte[] KeyOf(GroupStatus group) => [.. group.Start.Span, 0];

    public async ValueTask DisposeAsync()
    {
        using (Silos) await _client.DisposeAsync();
    }
}
