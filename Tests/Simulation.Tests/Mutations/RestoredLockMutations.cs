using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Mutations;

/// <summary>A store takes the place of one in which a process may still hold a lock.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RestoredLockMutations
{
    private static readonly TimeSpan Lease = TimeSpan.FromMinutes(1), StartTime = TimeSpan.FromSeconds(20);
    private static readonly BackupSettings Usual =
        new("", TimeSpan.FromHours(1), new(null, 100), null, RestoreFrom: null, null)
        {
            Continuous = new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), TimeSpan.FromDays(7)),
        };

    [Fact]
    public void Detects_a_promoted_store_that_grants_locks_at_once() => Mutation.IsFound(
        FaultPoint.PromotionFreesLocks, "grants locks at once", faults =>
        {
            var world = new LineageWorld(seed: 1, faults, _ => { });
            Region first = Start(world, "east", Usual);
            Region standby = Start(world, "west", Usual with { Follow = "", Faults = faults });
            world.Root.RunFor(Lease);

            world.Root.Run(() => new StandbyControl(first.Client, first.Client.Time).DemoteAsync(default));
            world.Root.Run(() => new StandbyControl(standby.Client, standby.Client.Time)
                .PromoteAsync(BackupRecords.NewId(standby.Client), default));

            RequireWait(world, standby);
        });

    [Fact]
    public void A_store_that_restores_itself_grants_no_lock_for_a_lease_and_a_new_one_does()
    {
        var world = new LineageWorld(seed: 1, faults: default, _ => { });
        Region first = Start(world, "east", Usual);
        Assert.Equal(TimeSpan.Zero, FindWait(world, first));
        first.Crash();

        RequireWait(world, Start(world, "east", Usual with { RestoreFrom = "" }));
    }

    private static void RequireWait(LineageWorld world, Region region)
    {
        TimeSpan wait = FindWait(world, region);
        Assert.True(wait >= Lease - StartTime, $"the store grants locks at once, or after only {wait}");
        world.Root.RunFor(Lease + TimeSpan.FromSeconds(1));
        Assert.Equal(TimeSpan.Zero, FindWait(world, region));
    }

    private static TimeSpan FindWait(LineageWorld world, Region region) =>
        world.Root.Run(() => RestoreEnd.FindWaitAsync(region.Client, Lease, default));

    private static Region Start(LineageWorld world, string seeds, BackupSettings settings)
    {
        var region = new Region(world, seeds, settings) { Seeds = seeds };
        region.Cluster.StartNode(region.Cluster.Names[0]);
        region.Silos.Add(new RegionSilo(region, "a", settings));
        world.Root.RunFor(StartTime);
        return region;
    }
}
