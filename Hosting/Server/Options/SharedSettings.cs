using System.Net;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using static Orleans.Hosting.OrleansRaftSiloOptions;

namespace Orleans.Raft.Server;

/// <summary>
/// The keys of the section <c>OrleansRaft</c> that an application and the <c>Silo</c> program share, with their rules
/// and effects. Backups and security have tables of their own.
/// </summary>
internal static class SharedSettings
{
    private const int Largest = 1 << 30;

    public static IReadOnlyList<SharedSetting> All { get; } =
    [
        new("Seeds") { Check = silo => AreSeeds(silo.Seeds!) ? null : SeedsRule },
        new("DataDirectory"),
        new("Name") { Check = silo => IsName(silo.Name!) ? null : NameRule },
        new("Address") { Check = silo => IsHost(silo.Address!) ? null : "one IP address or host name, without a port" },
        new("SiloPort") { Range = (1, IPEndPoint.MaxPort) },
        new("GatewayPort") { Range = (0, IPEndPoint.MaxPort) },
        new("SeedPort") { Check = CheckSeedPort },
        new("SeedEpoch") { Range = (0, MaxSeedEpoch) },
        new("FirstSilos") { Range = (1, MaxFirstSilos) },
        new("Nodes") { Check = CheckNodes },
        new("StoresData") { ToStore = (silo, store) => store.StoresData &= silo.StoresData },
        new("Zone") { ToStore = (silo, store) => store.Zone = silo.Zone! },
        new("Engine")
        {
            Check = silo => Enum.IsDefined(silo.Engine!.Value) ? null : EngineRule,
            ToStore = (silo, store) => store.Engine = silo.Engine,
        },
        new("SplitAt") { Check = CheckSplitAt, ToStore = (silo, store) => store.SplitKeys = SplitKeys.Parse(silo.SplitAt!) },
        Number("Groups", 1, StoreNodeOptions.MaxGroups, (store, count) => store.Groups = count) with { Check = CheckGroups },
        Number("StopWithin", 1, 600, (store, seconds) => store.StopWithin = TimeSpan.FromSeconds(seconds)),
        Flag("KeepFormats", store => store.KeepFormats = true) with { IsForAnyStore = true },
        Number("KeepFormatsFor", 0, Largest, (store, seconds) =>
            store.Controller = store.Controller with { KeepFormatsFor = TimeSpan.FromSeconds(seconds) })
            with { IsForAnyStore = true, Unit = "seconds" },
        Number("MemoryLimit", 16, int.MaxValue, (store, mebibytes) =>
            store.Replica = store.Replica with { MemoryLimitBytes = (long)mebibytes << 20 }),
        Number("LogSegment", 1, 1024, (store, mebibytes) => store.LogSegmentBytes = mebibytes << 20),
        Number("SnapshotAfter", 1, 1 << 20, (store, mebibytes) =>
            store.Replica = store.Replica with { SnapshotLogBytes = (long)mebibytes << 20 }),
        Placement("Replicas", 1, FormationPlan.MaxReplicationFactor, (rules, count) => rules with { ReplicaCount = count }),
        Placement("SplitSize", 1, 1 << 20, (rules, mebibytes) => rules with { SplitBytes = (long)mebibytes << 20 }),
        Placement("MergeSize", 0, 1 << 19, (rules, mebibytes) => rules with { MergeBytes = (long)mebibytes << 20 })
            with { Check = CheckMergeSize },
        Placement("GoneAfter", 5, Largest, (rules, seconds) => rules with { GoneAfter = TimeSpan.FromSeconds(seconds) }),
        Placement("Moves", 1, 1000, (rules, count) => rules with { MaxMoves = count }),
        Number("ForgetAfter", 0, Largest, (store, seconds) =>
            Repair(store, repair => repair with { ForgetAfter = seconds == 0 ? null : TimeSpan.FromSeconds(seconds) })),
        Flag("RefuseEmptyDisk", store => Repair(store, repair => repair with { RefillsEmptyDisks = false })),
        Flag("NoBalance", store => store.Controller = store.Controller with { IsBalanceOn = false }),
    ];

    /// <summary>Hands the values that are set to the store.</summary>
    /// <param name="isOwnStore">False if the application has set the store up with <c>AddOrleansRaft</c>.</param>
    public static void Apply(OrleansRaftSiloOptions silo, OrleansRaftOptions store, bool isOwnStore = true)
    {
        if (isOwnStore) Repair(store, repair => repair);
        foreach (SharedSetting setting in All)
            if ((isOwnStore || setting.IsForAnyStore) && setting.ValueIn(silo) is not null)
                setting.ToStore?.Invoke(silo, store);
    }

    private static SharedSetting Number(string key, int least, int most, Action<OrleansRaftOptions, int> apply)
    {
        var setting = new SharedSetting(key) { Range = (least, most) };
        return setting with { ToStore = (silo, store) => apply(store, (int)setting.ValueIn(silo)!) };
    }

    /// <summary>A flag that is off leaves the store as the application's code has set it.</summary>
    private static SharedSetting Flag(string key, Action<OrleansRaftOptions> switchOn)
    {
        var setting = new SharedSetting(key);
        return setting with
        {
            ToStore = (silo, store) =>
            {
                if (setting.ValueIn(silo) is true) switchOn(store);
            },
        };
    }

    private static SharedSetting Placement(
        string key, int least, int most, Func<PlacementOptions, int, PlacementOptions> change) =>
        Number(key, least, most, (store, number) =>
            store.Controller = store.Controller with { Placement = change(store.Controller.Placement, number) });

    private static void Repair(OrleansRaftOptions store, Func<SelfRepairOptions, SelfRepairOptions> change) =>
        store.Controller = store.Controller with { SelfRepair = change(store.Controller.SelfRepair ?? new()) };

    /// <summary>A silo without seeds is its own seed.</summary>
    private static string? CheckSeedPort(OrleansRaftSiloOptions silo) => (silo.Seeds is null ? 1 : 0) is var least
        && (silo.SeedPort < least || silo.SeedPort > IPEndPoint.MaxPort)
        ? $"a number from {least} to {IPEndPoint.MaxPort}"
        : null;

    private static string? CheckNodes(OrleansRaftSiloOptions silo) =>
        silo.NodeNames!.All(IsName) && AreDistinct(silo.NodeNames!)
            ? null
            : $"different names separated by commas, each of {NameRule}";

    private static string? CheckSplitAt(OrleansRaftSiloOptions silo) => SplitKeys.FindInvalid(silo.SplitAt!) is { } word
        ? $"non-empty keys in ascending order, with \\xHH for a byte ('{word}' is invalid)"
        : null;

    private static string? CheckGroups(OrleansRaftSiloOptions silo) =>
        silo.SplitAt is null || silo.SplitAt.Split(',').Length + 1 == silo.Groups
            ? null
            : "left out with SplitAt (--split-at), or one more than its keys";

    private static string? CheckMergeSize(OrleansRaftSiloOptions silo) =>
        (long)silo.MergeSize! << 21 <= ((long?)silo.SplitSize << 20 ?? new PlacementOptions().SplitBytes)
            ? null
            : "at most half of SplitSize (--split-size)";
}
