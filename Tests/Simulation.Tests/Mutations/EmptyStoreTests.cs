using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.Mutations;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>New stores that have evidence of other data.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class EmptyStoreTests
{
    private static readonly BackupSettings s_scheduled =
        new(To: "", TimeSpan.FromSeconds(5), new(null, 100), null, RestoreFrom: null, null);

    private static readonly BackupSettings s_continuous =
        s_scheduled with { Continuous = new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), TimeSpan.FromDays(7)) };

    private static readonly BackupSettings s_restoring = s_continuous with { RestoreFrom = "" };
    private static readonly Evidence s_noVolume = Evidence.NoVolume("/data");

    private readonly LineageWorld _world = new(seed: 1, faults: default, trace: null);

    [Theory]
    [InlineData(true, "east")]
    [InlineData(false, "new-hosts")]
    public void A_store_does_not_begin_empty_beside_backups_and_can_then_be_restored(bool isContinuous, string seeds)
    {
        BackupSettings settings = isContinuous ? s_continuous : s_scheduled;
        Region lost = Write(Start(settings));
        Guid store = lost.Read(BackupRecords.Schedule)!.Store;
        lost.Crash();
        Region region = Start(settings, seeds);
        Assert.Contains("set OrleansRaft:RestoreFrom", RefusalOf(region));
        Assert.NotNull(RefusalOf(Restart(region, settings)));

        Restart(region, settings with { RestoreFrom = "" });
        if (seeds != lost.Seeds)
        {
            Assert.Contains("a cluster with other seeds", RefusalOf(region));
            Restart(region, settings with { RestoreFrom = StoredBackup.FolderOf(store) });
        }

        Assert.Equal(lost.Keys, region.ReadKeys());
    }

    [Theory]
    [InlineData("", ""), InlineData("", "west"), InlineData("default", "default")]
    [InlineData("127.0.0.1", "127.0.0.1"), InlineData("localhost:7000", "localhost:7000")]
    public void Seeds_that_any_cluster_may_have_take_over_no_backups_until_the_store_is_named(string first, string next)
    {
        Region lost = Write(Start(s_scheduled, first));
        Guid store = lost.Read(BackupRecords.Schedule)!.Store;
        lost.Crash();

        Region region = Start(s_scheduled with { RestoreFrom = "" }, next);

        Assert.Matches($"may only be down.*for one start set RestoreFrom to .*{store:N}", RefusalOf(region));
        Restart(region, s_scheduled with { RestoreFrom = StoredBackup.FolderOf(store) });
        Assert.Equal(lost.Keys, region.ReadKeys());
    }

    [Fact]
    public void Detects_an_empty_store_that_serves_beside_backups() => Mutation.IsFound(
        FaultPoint.EvidenceIgnored, "an empty store serves", faults =>
        {
            var scene = new EmptyStoreTests();
            scene.WriteAndLose(scene.Start(s_continuous));
            Assert.False(scene.Start(s_continuous with { Faults = faults }).Serves, "an empty store serves");
        });

    [Fact]
    public void A_waiver_for_some_backups_does_not_hide_the_next_loss()
    {
        WriteAndLose(Start(s_continuous));
        Region region = Start(s_continuous with { BeginEmpty = [Evidence.EmptySourceWaiver] });
        BackupSettings waived = s_continuous with { BeginEmpty = [WaiverOf(region)] };
        WriteAndLose(Restart(region, waived));

        Assert.Contains("holds the backups of an earlier one", RefusalOf(Start(waived)));
    }

    [Fact]
    public void An_unmounted_source_refuses_the_start_until_it_is_mounted()
    {
        Region lost = WriteAndLose(Start(s_continuous));
        var region = new Region(_world, "east", s_restoring) { Seeds = "east", IsAway = true };
        Assert.Contains("holds no backup to restore", RefusalOf(Restart(region, s_restoring)));

        region.IsAway = false;

        Assert.Equal(lost.Keys, Restart(region, s_restoring).ReadKeys());
    }

    [Fact]
    public void A_forgotten_waiver_of_another_finding_does_not_hide_an_unmounted_source()
    {
        string[] others =
            [Evidence.RelativeDirectoryWaiver, Evidence.NoVolumeWaiver, Evidence.UnreadableDestinationWaiver];
        Assert.Contains("holds no backup to restore", RefusalOf(Start(s_restoring with { BeginEmpty = others })));
    }

    [Fact]
    public void A_waived_source_does_not_waive_the_backups_in_the_destination()
    {
        WriteAndLose(Start(s_continuous));
        Assert.Contains("holds the backups of an earlier one",
            RefusalOf(Start(s_continuous with { RestoreFrom = "other/", BeginEmpty = [Evidence.EmptySourceWaiver] })));
    }

    [Fact]
    public void A_destination_that_is_down_refuses_a_new_store_but_not_one_that_has_served()
    {
        Region served = WriteAndLose(Start(s_continuous));
        (_world.Share.HasFaults, _world.Share.DownUntil) = (true, TimeSpan.MaxValue);

        Assert.Contains("cannot be read", RefusalOf(Start(s_continuous)));
        Assert.True(Restart(served, s_continuous).Serves);
    }

    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(true, "second/")]
    public void A_forgotten_time_does_not_restore_that_time_again(bool isContinuous, string second)
    {
        BackupSettings usual = (isContinuous ? s_continuous : s_scheduled) with { To = second == "" ? "" : "first/" };
        Region first = Write(Start(usual));
        BackupSettings timed =
            usual with { RestoreFrom = usual.To, RestoreAt = _world.Root.Time.GetUtcNow(), To = second };
        HashSet<string> early = [.. first.Keys];
        WriteAndLose(first);
        Region restored = WriteAndLose(Start(timed)), again = Start(timed);
        Assert.Contains("remove OrleansRaft:RestoreAt", RefusalOf(again));
        string waiver = WaiverOf(again);

        Restart(again, timed with { RestoreFrom = second, RestoreAt = null });

        Assert.Equal([.. early, .. restored.Keys], again.ReadKeys());
        again.Crash();
        Assert.Equal(early, Start(timed with { BeginEmpty = [waiver] }).ReadKeys());
    }

    [Fact]
    public void A_forgotten_time_is_noticed_after_its_cut_was_merged_away()
    {
        LogSettings log = new(TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(2), TimeSpan.FromDays(7))
        {
            Merged = (4, 16),
        };
        Region first = Write(Start(s_continuous with { To = "first/", Continuous = log }));
        BackupSettings timed =
            s_continuous with { RestoreFrom = "first/", RestoreAt = _world.Root.Time.GetUtcNow(), To = "second/" };
        Write(first);
        Region restored = Start(timed, "west");
        Guid began = SourceOf(restored);
        WriteAndLose(restored);
        for (int write = 0; write < 30; write++) Write(first);
        first.Crash();
        Assert.NotEqual(began, SourceOf(Start(timed with { To = null }, "north")));

        Assert.Contains("remove OrleansRaft:RestoreAt", RefusalOf(Start(timed, "west")));

        static Guid SourceOf(Region region) =>
            region.Cluster.Run(() => BackupRecords.Restore.ReadAsync(region.Client, default)).Record!.Backup!.Value;
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("", null)]
    [InlineData(null, "")]
    public void A_doubtful_directory_is_refused_at_every_start_whatever_fills_it(string? restoreFrom, string? follow)
    {
        WriteAndLose(Start(s_continuous));
        BackupSettings settings = s_scheduled with { To = null, RestoreFrom = restoreFrom, Follow = follow };
        var region = new Region(_world, "west", settings) { Seeds = "west" };
        for (int start = 0; start < 2; start++)
            Assert.Contains("no mounted volume", RefusalOf(Restart(region, settings, s_noVolume)));

        Assert.Null(RefusalOf(Restart(region, settings with { BeginEmpty = [s_noVolume.Waiver] }, s_noVolume)));
    }

    [Fact]
    public void An_unreadable_restore_record_refuses_the_start_until_it_is_waived()
    {
        BackupSettings settings = s_scheduled with { To = null };
        Region region = Start(settings);
        region.Cluster.Run(async () =>
        {
            await region.Cluster.CreateClient().PutAsync(BackupRecords.Restore.Key.ToArray(), "?"u8.ToArray());
            return true;
        });

        Assert.Contains("may be half restored", RefusalOf(Restart(region, settings)));
        Assert.True(Restart(region, settings with { BeginEmpty = [WaiverOf(region)] }).Serves);
    }

    [Fact]
    public void A_silo_joins_a_serving_cluster_even_if_nobody_has_written_to_it()
    {
        WriteAndLose(Start(s_continuous));
        Region region = Start(s_scheduled with { To = null });

        region.Silos.Add(new RegionSilo(region, "b", s_continuous) { DirectoryEvidence = s_noVolume });
        Pass();

        Assert.True(region.Serves);
    }

    [Fact]
    public void A_silo_without_data_does_not_begin_the_store_for_the_others()
    {
        BackupSettings settings = s_scheduled with { To = null };
        var region = new Region(_world, "east", settings) { Seeds = "east" };
        region.Cluster.StartNode(region.Cluster.Names[0]);
        region.Silos.Add(new RegionSilo(region, "guest", settings) { StoresData = false });
        Pass();
        region.Silos.Insert(0, new RegionSilo(region, "a", settings) { DirectoryEvidence = s_noVolume });
        Pass();
        Assert.Contains("no mounted volume", RefusalOf(region));

        region.Restart(region.Silos[0]);
        Pass();

        Assert.True(region.Serves);
    }

    private static string? RefusalOf(Region region) => region.Silos[0].State.Refusal?.Message;

    private static string WaiverOf(Region region) => RefusalOf(region)!.Split('\'')[^2];

    private void Pass() => _world.Root.RunFor(TimeSpan.FromSeconds(20));

    private Region Start(BackupSettings settings, string seeds = "east") =>
        Restart(new Region(_world, seeds, settings) { Seeds = seeds }, settings);

    private Region Restart(Region region, BackupSettings settings, Evidence? directory = null)
    {
        if (region.IsUp) region.Crash();
        region.Settings = settings;
        region.Cluster.StartNode(region.Cluster.Names[0]);
        region.Silos.Add(new RegionSilo(region, "a", settings) { DirectoryEvidence = directory });
        Pass();
        return region;
    }

    private Region Write(Region region)
    {
        Assert.True(region.Cluster.Run(region.Silos[0].TryWriteAsync), region.Silos[0].State.Why);
        Pass();
        return region;
    }

    private Region WriteAndLose(Region region)
    {
        Write(region).Crash();
        return region;
    }
}
