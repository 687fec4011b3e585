using System.Net;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using static Orleans.Hosting.OrleansRaftSiloOptions;
using Row = Orleans.Raft.Server.Setting<Orleans.Hosting.OrleansRaftSiloOptions>;

namespace Orleans.Raft.Server;

/// <summary>
/// The keys of the section <c>OrleansRaft</c> that an application and the <c>Silo</c> program share, with their help,
/// rules and effects. A new one needs a row here, and a property in <see cref="OrleansRaftSiloOptions"/>. Backups and
/// security have tables of their own.
/// </summary>
internal static class SharedSettings
{
    private const int Largest = 1 << 30;

    public static IReadOnlyList<Row> All { get; } = [.. OfPlace(), .. OfStorage(), .. OfCluster()];

    /// <summary>Hands the values that are set to the store.</summary>
    /// <param name="isOwnStore">False if the application has set the store up with <c>AddOrleansRaft</c>.</param>
    public static void Apply(OrleansRaftSiloOptions silo, OrleansRaftOptions store, bool isOwnStore = true)
    {
        if (isOwnStore) Repair(store, repair => repair);
        foreach (Row setting in All)
            if ((isOwnStore || setting.IsForAnyStore) && setting.ValueIn(silo) is not null)
                setting.ToStore?.Invoke(silo, store);
    }

    /// <summary>Who and where the silo is, and how it finds the others.</summary>
    private static Row[] OfPlace() =>
    [
        new("Name", "This silo's name: one of --nodes, unless the silo joins (--join).")
            { Check = silo => silo.Name is "" ? "the silo's name" : null },
        new("Nodes", "The names of all silos that form a new cluster, comma-separated, the same on every silo "
            + "(default silo-1,silo-2,silo-3).") { Check = CheckNodes },
        new("Zone", "Where this silo stands, such as its rack. The replicas of a group are spread over zones "
            + "(default: none).") { ToStore = (silo, store) => store.Zone = silo.Zone! },
        new("Address", "Where others reach this silo: an IPv4 or IPv6 address, or a host name that resolves to one "
            + "(default 127.0.0.1).")
            { Check = silo => IsHost(silo.Address!) ? null : "one IP address or host name, without a port" },
        new("SiloPort", "The port for other silos (default 11111).") { Range = (1, IPEndPoint.MaxPort) },
        new("GatewayPort", "The port for clients, or 0 for none (default 30000).")
        {
            Range = (0, IPEndPoint.MaxPort),
            Check = silo => silo.GatewayPort == silo.SiloPort ? "a port other than SiloPort (--silo-port)" : null,
        },
        new("Seeds", "The hosts whose silos keep the list of silos, comma-separated, each with its port unless that "
            + "is 11110. Implies --clustering seeds.") { Check = CheckSeeds },
        new("FirstSilos", "If --seeds is one DNS name for many silos: how many of them form a new cluster "
            + "(default: they only join one).") { Range = (1, 99) },
        new("SeedPort", "Where several silos share an address: this silo's port in --seeds, or 0 if it is not a seed.")
            { Check = CheckSeedPort },
        new("SeedEpoch", "After most seeds are permanently lost: a higher number than before, from 1 on, makes the "
            + "silos of --seeds begin a new list of silos.") { Range = (0, MaxSeedEpoch) },
    ];

    /// <summary>What this silo keeps, and how.</summary>
    private static Row[] OfStorage() =>
    [
        new("DataDirectory", "This silo's own directory, as in an application; instead of --data."),
        new("BeginEmpty", "Lets a new store begin although the silo has evidence of other data. The refusal names the "
            + "word to give (default: none)."),
        new("StoresData", "With false, the silo keeps nothing and needs no name: it only serves clients "
            + "(default true).") { ToStore = (silo, store) => store.StoresData &= silo.StoresData },
        new("Engine", "Where the silo keeps its rows: Disk or Memory. A directory of the other engine is converted "
            + "(default: Disk for a new directory; others keep theirs).")
        {
            Check = silo => Enum.IsDefined(silo.Engine!.Value) ? null : EngineRule,
            ToStore = (silo, store) => store.Engine = silo.Engine,
        },
        Number("MemoryLimit", "The most memory that the store may use, in MiB (default: three quarters of the heap's "
            + "limit; with rows on disk an eighth, or a quarter up to 256).", 16, int.MaxValue,
            (store, mebibytes) => store.Replica = store.Replica with { MemoryLimitBytes = (long)mebibytes << 20 })
            with { Check = CheckMemoryLimit },
        Number("LogSegment", "The size of one file of the silo's write-ahead log, in MiB (default 32).", 1, 1024,
            (store, mebibytes) => store.LogSegmentBytes = mebibytes << 20),
        Number("SnapshotAfter", "How much a group's log grows until the next snapshot, in MiB (default 32).",
            1, 1 << 20,
            (store, mebibytes) => store.Replica = store.Replica with { SnapshotLogBytes = (long)mebibytes << 20 }),
        Number("StopWithin", "How many seconds a silo that is stopped has to move endangered replicas and to hand "
            + "over its leadership (default 15).", 1, 600,
            (store, seconds) => store.StopWithin = TimeSpan.FromSeconds(seconds)),
    ];

    /// <summary>The groups, and how the controller manages them.</summary>
    private static Row[] OfCluster() =>
    [
        Number("Groups", "How many Raft groups a new cluster has (default 4).", 1, GroupLimits.MaxGroups,
            (store, count) => store.Groups = count) with { Check = CheckGroups },
        new("SplitAt", "The keys at which a new cluster's groups are divided, comma-separated and ascending; \\xHH is "
            + "a byte.")
            { Check = CheckSplitAt, ToStore = (silo, store) => store.SplitKeys = SplitKeys.Parse(silo.SplitAt!) },
        Placement("Replicas", "How many replicas each group has. Of 3 replicas any one may fail, of 5 any two "
            + "(default 3).", 1, FormationPlan.MaxReplicationFactor,
            (rules, count) => rules with { ReplicaCount = count }),
        Placement("SplitSize", "The size of a group's keys and values above which it is split, in MiB. Without it: "
            + "256 to 2048, growing with the store, if all rows are on disk; else 64.", 1, 1 << 20,
            (rules, mebibytes) => rules with { SplitBytes = (long)mebibytes << 20 }),
        Placement("MergeSize", "The size below which two neighbouring groups together are merged, in MiB; at most "
            + "half of --split-size. 0: never. Without it, only empty groups and those split for load merge.",
            0, 1 << 19, (rules, mebibytes) => rules with { MergeBytes = (long)mebibytes << 20 })
            with { Check = CheckMergeSize },
        Placement("GoneAfter", "After how many seconds without an answer a silo's replicas are replaced "
            + "(default 600).", 5, Largest,
            (rules, seconds) => rules with { GoneAfter = TimeSpan.FromSeconds(seconds) }),
        Number("ForgetAfter", "After how many seconds without an answer a silo that has no replicas left is "
            + "forgotten; 0 for never (default 86400).", 0, Largest, (store, seconds) =>
            Repair(store, repair => repair with { ForgetAfter = seconds == 0 ? null : TimeSpan.FromSeconds(seconds) })),
        Flag("RefuseEmptyDisk", "A known silo with an empty directory is refused until 'node replace', instead of "
            + "being refilled.", store => Repair(store, repair => repair with { RefillsEmptyDisks = false })),
        Placement("Moves", "How many replicas may move at the same time (default 4).", 1, 1000,
            (rules, count) => rules with { MaxMoves = count }),
        Flag("NoBalance", "A new cluster does not balance replicas and leaders until 'balance on'.",
            store => store.Controller = store.Controller with { IsBalanceOn = false }),
        Flag("KeepFormats", "While any silo has this, the cluster switches to no formats newer than those of 0.8.0, "
            + "so that it can be rolled back.", store => store.KeepFormats = true) with { IsForAnyStore = true },
        Number("KeepFormatsFor", "For how many seconds an upgraded cluster keeps the formats of the previous version, "
            + "unless 'upgrade finish' comes first (default 86400).", 0, Largest, (store, seconds) =>
            store.Controller = store.Controller with { KeepFormatsFor = TimeSpan.FromSeconds(seconds) })
            with { IsForAnyStore = true, Unit = "seconds" },
    ];

    private static Row Number(string key, string help, int least, int most, Action<OrleansRaftOptions, int> apply)
    {
        var setting = new Row(key, help) { Range = (least, most) };
        return setting with { ToStore = (silo, store) => apply(store, (int)setting.ValueIn(silo)!) };
    }

    /// <summary>A flag that is off leaves the store as the application's code has set it.</summary>
    private static Row Flag(string key, string help, Action<OrleansRaftOptions> switchOn)
    {
        var setting = new Row(key, help);
        return setting with
        {
            ToStore = (silo, store) =>
            {
                if (setting.ValueIn(silo) is true) switchOn(store);
            },
        };
    }

    private static Row Placement(
        string key, string help, int least, int most, Func<PlacementOptions, int, PlacementOptions> change) =>
        Number(key, help, least, most, (store, number) =>
            store.Controller = store.Controller with { Placement = change(store.Controller.Placement, number) });

    private static void Repair(OrleansRaftOptions store, Func<SelfRepairOptions, SelfRepairOptions> change) =>
        store.Controller = store.Controller with { SelfRepair = change(store.Controller.SelfRepair ?? new()) };

    private static bool AreDistinct<T>(T[] items) => items.Distinct().Count() == items.Length;

    private static bool IsHost(string host) => IPAddress.TryParse(host, out IPAddress? address)
        ? !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
        : Uri.CheckHostName(host) == UriHostNameType.Dns;

    private static string? CheckSeeds(OrleansRaftSiloOptions silo)
    {
        HostAddress?[] seeds =
            [.. silo.Seeds!.Split(',', StringSplitOptions.TrimEntries).Select(seed => HostAddress.Parse(seed))];
        return seeds.All(seed => seed is not null && IsHost(seed.Host)) && AreDistinct(seeds)
            ? null
            : "different hosts separated by commas, each with or without a port, such as host-a,host-b:11110";
    }

    /// <summary>A silo without seeds is its own seed.</summary>
    private static string? CheckSeedPort(OrleansRaftSiloOptions silo) => (silo.Seeds is null ? 1 : 0) is var least
        && (silo.SeedPort < least || silo.SeedPort > IPEndPoint.MaxPort)
        ? $"a number from {least} to {IPEndPoint.MaxPort}"
        : null;

    private static string? CheckNodes(OrleansRaftSiloOptions silo) =>
        silo.NodeNames!.All(name => name.Length > 0) && AreDistinct(silo.NodeNames!)
            ? null
            : "different names separated by commas, none of them empty";

    private static string? CheckSplitAt(OrleansRaftSiloOptions silo) => SplitKeys.FindInvalid(silo.SplitAt!) is { } word
        ? $"non-empty keys in ascending order, with \\xHH for a byte ('{word}' is invalid)"
        : null;

    private static string? CheckGroups(OrleansRaftSiloOptions silo) =>
        silo.SplitAt is null || silo.SplitAt.Split(',').Length + 1 == silo.Groups
            ? null
            : "left out with SplitAt (--split-at), or one more than its keys";

    /// <summary>A silo without data may share its settings with larger ones.</summary>
    private static string? CheckMemoryLimit(OrleansRaftSiloOptions silo) =>
        new ProcessHeap().MachineBytes >> 20 is var machine && silo.StoresData && silo.MemoryLimit > machine
            ? $"at most {machine}, because this machine or container has {machine} MiB of memory. Lower it, leave it "
                + "out to get a limit that fits, or add memory"
            : null;

    private static string? CheckMergeSize(OrleansRaftSiloOptions silo) =>
        (long)silo.MergeSize! << 21 <= ((long?)silo.SplitSize << 20 ?? new PlacementOptions().SplitBytes)
            ? null
            : "at most half of SplitSize (--split-size)";
}
