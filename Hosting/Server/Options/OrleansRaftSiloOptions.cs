using System.Net;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Hosting;

/// <summary>
/// The settings of a silo that uses Orleans.Raft. They are read from the configuration section <c>OrleansRaft</c>, and
/// code overrides them. With none set, the silo runs alone on this machine.
/// </summary>
public sealed class OrleansRaftSiloOptions
{
    internal const string Section = SettingsSection.Name;

    internal const int MaxSeedEpoch = 100;
    internal const string EngineRule = "Disk or Memory";

    /// <summary>The hosts whose silos keep the membership table, separated by commas: <c>host-a,host-b,host-c</c>. A
    /// host may have a port, which is 11110 otherwise. One DNS name may stand for all of them; see
    /// <see cref="FirstSilos"/>. Default: this silo alone.</summary>
    public string? Seeds { get; set; }

    /// <summary>Where this silo keeps its name and its replicas. Each silo needs its own. Default:
    /// <c>./data</c>. A new cluster begins in a relative path only in the environment Development.</summary>
    public string DataDirectory { get; set; } = "./data";

    /// <summary>The silo's name, unique in its cluster. It is kept in the data directory and cannot change once the
    /// directory holds a store. Default: Orleans' <c>SiloName</c> if that is set, or else the host name.</summary>
    public string? Name { get; set; }

    /// <summary>Keeps instances of an application on one machine apart, 0 to 99. Instance N adds 10 times N to each of its
    /// three ports and <c>-N</c> to its name, and uses the folder <c>instance-N</c> of <see cref="DataDirectory"/>.
    /// Default: 0, which changes nothing.</summary>
    public int Instance { get; set; }

    /// <summary>The IP address or host name at which the silo listens and others reach it. Default: 127.0.0.1 without
    /// seeds, or else this machine's address in the seeds' network.</summary>
    public string? Address { get; set; }

    /// <summary>The port for other silos. Default: Orleans' own setting, 11111.</summary>
    public int? SiloPort { get; set; }

    /// <summary>The port for clients, or 0 to accept none. Default: Orleans' own setting, 30000.</summary>
    public int? GatewayPort { get; set; }

    /// <summary>The port of this silo as a seed, or 0 if it is not a seed. Needed only where several silos share an
    /// address. A port that the list does not name makes a spare seed.
    /// Default: the port that the list of seeds gives for this machine.</summary>
    public int? SeedPort { get; set; }

    /// <summary>
    /// If most seeds are permanently lost, raise this number to make the remaining seeds start a new membership table;
    /// 0 to 100. Default: the highest value that this seed has used, initially 0.
    /// </summary>
    public int? SeedEpoch { get; set; }

    /// <summary>Whether a silo that has a store starts without waiting for it to serve. An operator can then reach its
    /// gateway to recover groups that have lost their majority. Default: false.</summary>
    public bool Recovering { get; set; }

    /// <summary>
    /// The silo's location, such as its rack. The replicas of a key are spread over zones. Default: none.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>How many silos hold each key, 1 to 9, the same on every silo. Default: 3.</summary>
    public int? Replicas { get; set; }

    /// <summary>The names of the silos that form a new store together, separated by commas. Default: the seeds, or with
    /// another kind of clustering the first silo of the cluster.</summary>
    public string? Nodes { get; set; }

    /// <summary>The most memory that the store may use, in MiB; at least 16. Near this limit, writes are refused.
    /// Default: three quarters of the process's heap limit, less what the application uses; with rows on
    /// disk, an eighth of that limit, but at least 256, or a quarter if that is less.</summary>
    public int? MemoryLimit { get; set; }

    /// <summary>Where this silo keeps its rows. A data directory of the other engine is converted at the start.
    /// Default: a directory keeps its engine, and a new one uses the disk.</summary>
    public StoreEngine? Engine { get; set; }

    /// <summary>If false, the silo hosts grains and uses the store, but keeps nothing: it needs no directory and no
    /// stable name. Default: true.</summary>
    public bool StoresData { get; set; } = true;

    /// <summary>If <see cref="Seeds"/> is one DNS name for many silos: how many of them form a new cluster, 1 to 99.
    /// Default: none, so the silos only join an existing cluster.</summary>
    public int? FirstSilos { get; set; }

    /// <summary>After how many seconds without an answer a silo's replicas are rebuilt elsewhere; at least 5. Default:
    /// 600, or 40 if the silo said that it stops.</summary>
    public int? GoneAfter { get; set; }

    /// <summary>After how many seconds without an answer a silo that has no replicas left is forgotten; 0 for never.
    /// Its directory is refused from then on. Default: 86,400, a day.</summary>
    public int? ForgetAfter { get; set; }

    /// <summary>Whether a known silo that starts with an empty directory is refused until <c>node replace</c> is run.
    /// Default: false, so it is refilled if all groups have their majorities.</summary>
    public bool RefuseEmptyDisk { get; set; }

    /// <summary>How many seconds a stopping silo has to move endangered replicas and hand over its leadership, 1 to
    /// 600. Default: 15.</summary>
    public int? StopWithin { get; set; }

    /// <summary>While this is set on any silo, the cluster switches to no formats newer than those of 0.8.0, so that it
    /// can go back to that version. Default: false, so <see cref="KeepFormatsFor"/> decides.</summary>
    public bool KeepFormats { get; set; }

    /// <summary>For how many seconds an upgraded cluster keeps the previous version's formats, so that it can go back.
    /// Default: 86,400, a day.</summary>
    public int? KeepFormatsFor { get; set; }

    /// <summary>The cluster's scheduled backups.</summary>
    public OrleansRaftBackupOptions Backup { get; } = new();

    /// <summary>A place of backups, or one backup, from which a new cluster is restored before it serves. It has no
    /// effect on a cluster that has served. Default: none.</summary>
    public string? RestoreFrom { get; set; }

    /// <summary>The restore takes the last backup up to this time. Default: the latest.</summary>
    public DateTimeOffset? RestoreAt { get; set; }

    /// <summary>The destination of another cluster's continuous backup. A new cluster then follows it as a standby, and runs no
    /// grain until it is promoted. It has no effect after that. Default: none.</summary>
    public string? Follow { get; set; }

    /// <summary>What may begin empty although the silo has evidence of other data, separated by commas. The refusal
    /// names the word to add, such as <c>empty-source</c> or a grain storage's name. Default: none, so such a silo
    /// refuses to serve.</summary>
    public string? BeginEmpty { get; set; }

    // Only the configuration sets these. Code sets the same in OrleansRaftOptions.
    internal int? Groups { get; set; }

    internal string? SplitAt { get; set; }

    internal int? LogSegment { get; set; }

    internal int? SnapshotAfter { get; set; }

    internal int? SplitSize { get; set; }

    internal int? MergeSize { get; set; }

    internal int? Moves { get; set; }

    internal bool NoBalance { get; set; }

    /// <summary>The problems that were found while these options were read from the configuration.</summary>
    internal List<string> ReadProblems { get; } = [];

    internal string[]? NodeNames => Nodes?.Split(',', StringSplitOptions.TrimEntries);

    /// <summary>Returns every problem, each with the key, its value and the rule; empty if there is none.</summary>
    public IReadOnlyList<string> Validate()
    {
        List<string> problems = [.. ReadProblems, .. BackupOptionsReader.FindProblems(this)];
        problems.AddRange(SharedSettings.All.Select(setting => setting.FindProblem(this)).OfType<string>());
        if (string.IsNullOrWhiteSpace(DataDirectory) || DataDirectory.Contains('\0') || File.Exists(DataDirectory))
            problems.Add(Describe(nameof(DataDirectory), DataDirectory, "the path of a directory"));
        if (Instance is < 0 or > Instances.Max)
            problems.Add(Describe(nameof(Instance), Instance, $"a number from 0 to {Instances.Max}"));
        return problems;
    }

    /// <summary>This instance's port, given the port of instance 0. Zero stands for no port, and stays.</summary>
    internal int OwnPort(string key, int port)
    {
        int offset = port == 0 ? 0 : Instances.PortOffset(Instance);
        return port + offset <= IPEndPoint.MaxPort
            ? port + offset
            : throw Refuse(key, port, $"at most {IPEndPoint.MaxPort - offset}, because Instance adds {offset} to it");
    }

    /// <summary>The engine of this name, in any case; null if there is none.</summary>
    internal static StoreEngine? FindEngine(string name) => Enum.GetValues<StoreEngine>().Cast<StoreEngine?>()
        .FirstOrDefault(engine => string.Equals($"{engine}", name, StringComparison.OrdinalIgnoreCase));

    internal static string Describe(string key, object? value, string rule) =>
        SettingsSection.Describe(key, value, rule);

    internal static OrleansConfigurationException Refuse(string key, object? value, string rule) =>
        new(Describe(key, value, rule));
}
