using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>Situations around one destination that the random runs do not draw.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class LineageSceneTests
{
    private static readonly BackupSettings Scheduled =
        new("", TimeSpan.FromHours(1), new(null, 100), null, RestoreFrom: "", null)
        {
            BeginEmpty = [Evidence.EmptySourceWaiver],
        };
    private static readonly BackupSettings Usual =
        Scheduled with { Continuous = new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), TimeSpan.FromDays(7)) };
    private static readonly BackupSettings Following = Usual with { RestoreFrom = null, Follow = "" };

    private readonly List<string> _log = [];
    private readonly LineageWorld _world;

    public LineageSceneTests() => _world = new(seed: 1, faults: default, _log.Add);

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void A_store_that_an_earlier_release_has_restored_joins_the_lineage_at_its_upgrade(bool isContinuous, int restores)
    {
        BackupSettings settings = isContinuous ? Usual : Scheduled;
        Start(settings).Crash();
        Region last = Start(settings);
        last.Crash();
        for (int done = 0; done < restores; done++) last = RestoreWithoutRecord(last);
        Assert.Contains("name the folder of one", Refusal(settings));

        Restart(last, settings);

        Assert.Null(Problem(last));
        last.Crash();
        Assert.Empty(last.Keys.Except(Start(settings).ReadKeys()));
    }

    [Fact]
    public void A_store_that_an_earlier_release_has_restored_does_not_replace_one_with_later_writes()
    {
        Start(Usual).Crash();
        Region production = Start(Usual), staging = RestoreWithoutRecord(production);
        Write(production);
        production.Crash();

        Restart(staging, Usual);

        Assert.Contains("several timelines", Problem(staging));
    }

    [Fact]
    public void An_idle_store_finds_the_copy_that_an_earlier_release_has_restored()
    {
        Region production = Start(Usual);
        production.Crash();
        RestoreWithoutRecord(production);

        Restart(production, Usual);

        Assert.Contains("several timelines", Problem(production));
        production.Crash();
        Assert.Contains("name the folder of one", Refusal(Usual));
    }

    [Fact]
    public void A_store_whose_successor_was_removed_is_a_timeline_again_beside_a_later_restore_of_it()
    {
        Region first = Start(Usual), copy = new(_world, "copy", Usual, first) { Seeds = first.Seeds };
        Write(first);
        first.Crash();
        Restart(copy, Usual);
        copy.Crash();
        BackupSettings named = Usual with { RestoreFrom = StoredBackup.FolderOf(first.Store!.Value) };
        Region successor = Start(named);
        successor.Crash();
        Region kept = Start(named with { BeginEmpty = [Refusal(named)!.Split('\'')[^2]] });
        kept.Crash();

        foreach (Region other in new[] { copy, successor }) Remove(StoredBackup.FolderOf(other.Store!.Value));

        Assert.Contains("name the folder of one", Refusal(Usual));
        Remove(named.RestoreFrom);
        Assert.Equal(first.Keys, Start(Usual).ReadKeys());
    }

    [Fact]
    public void A_demotion_is_refused_until_the_contest_has_ended()
    {
        Region first = Start(Usual), standby = Start(Following, "west");
        first.Crash();
        Region rival = Start(Usual);
        Restart(first, Usual);
        Assert.Contains("move its folder", Assert.Throws<BackupException>(() => Demote(first)).Message);
        Write(first);

        rival.Crash();
        Remove(StoredBackup.FolderOf(rival.Store!.Value));
        Pass();

        Assert.DoesNotContain("Warning", Demote(first));
        Assert.Contains("No write was lost", Promote(standby));
        Assert.Equal(first.Keys, standby.ReadKeys());
    }

    [Fact]
    public void After_a_demotion_without_a_standby_a_new_one_takes_over_despite_a_contest()
    {
        Region first = Start(Usual);
        Assert.Contains("start one with Follow set to it", Demote(first));
        Write(Start(Usual));
        Region standby = Start(Following with { Follow = StoredBackup.FolderOf(first.Store!.Value) }, "west");

        Assert.Contains("--this-history", Assert.Throws<BackupException>(() => Promote(standby)).Message);
        Assert.Contains("No write was lost", Promote(standby, choosesHistory: true));

        Assert.Equal(first.Keys, standby.ReadKeys());
    }

    [Theory]
    [InlineData("")]
    [InlineData("other/")]
    public void Regions_switch_back_and_forth_through_destinations_that_they_have_used_before(string other)
    {
        string[] places = [other == "" ? "" : "one/", other], seeds = ["east", "west"];
        Region serving = Start(Usual with { To = places[0], RestoreFrom = null });
        for (int turn = 1; turn <= 3; turn++)
        {
            Region standby = Start(Following with { Follow = serving.Settings.To, To = places[turn % 2] }, seeds[turn % 2]);
            Demote(serving);
            Assert.Contains("No write was lost", Promote(standby));
            Assert.Null(Problem(standby));
            serving.Crash();
            standby.Keys.UnionWith(serving.Keys);
            serving = standby;
        }
        serving.Crash();
        Assert.Equal(serving.Keys, Start(Usual with { To = other, RestoreFrom = other }, "west").ReadKeys());
    }

    [Theory]
    [InlineData(true, "have the same seeds")]
    [InlineData(false, "another cluster still runs")]
    public void A_lost_region_with_the_same_seeds_is_refused_and_a_promotion_warns_if_they_are_unknown(bool areKnown, string refusal)
    {
        Region first = Start(Usual);
        first.Crash();
        if (!areKnown) Remove($"{first.Store:N}/lineage/");

        Promote(Start(Following));

        Assert.Equal(!areKnown, _log.Exists(line => line.Contains("has not recorded its seeds", StringComparison.Ordinal)));
        Assert.Contains(refusal, Refusal(Usual));
    }

    [Fact]
    public void A_cluster_that_starts_from_older_disks_says_that_the_other_folder_may_hold_lost_writes()
    {
        Region first = Start(Usual), older = new(_world, "older", Usual, first) { Seeds = first.Seeds };
        Write(first);
        first.Crash();

        Restart(older, Usual);

        Assert.Contains("a recovery or older disks", Problem(older));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Backups_without_their_anchor_count_in_a_bucket_but_on_a_volume_only_once_confirmed(bool isVolume, bool isContinuous)
    {
        Region first = Start(isContinuous ? Usual : Scheduled);
        first.Silos.ForEach(silo => silo.Kill());
        Remove($"{first.Store:N}/lineage/");
        using var bucket = new SimulatedPlace(_world.Share.Files);
        using var volume = new MountedPlace(() => bucket, "");
        var folder = new OwnFolder(first.Client, isVolume ? volume : bucket, () => null, "", default);
        Assert.Equal((isVolume, isVolume), (IsMissing(), IsMissing()));
        // Another machine's mount point has no marks.
        Remove($"{first.Store:N}/lineage/");
        Assert.Equal(isVolume, IsMissing());
        Remove($"{first.Store:N}/lineage/unconfirmed");
        Assert.False(IsMissing());

        bool IsMissing() => first.Cluster.Run(() => folder.IsMissingAsync(first.Store!.Value, default));
    }

    [Fact]
    public void A_volume_that_is_unmounted_right_after_the_first_full_backup_is_reported_as_missing()
    {
        BackupSettings settings =
            Usual with { Continuous = new(TimeSpan.FromSeconds(5), TimeSpan.FromDays(1), TimeSpan.FromDays(7)) };
        var region = new Region(_world, "east", settings) { Seeds = "east" };
        region.Start();
        _world.Root.RunUntil(() => _log.Exists(line => line.Contains("Wrote and verified", StringComparison.Ordinal)),
            TimeSpan.FromMinutes(1), "the first full backup is verified");

        region.IsAway = true;
        Pass();

        Assert.Contains("may be an empty mount point", region.Read(BackupRecords.Lineage)?.Missing);
    }

    [Fact]
    public void A_full_backup_fails_if_the_store_cannot_record_its_folder()
    {
        (Region region, _) = StartUntilFullBackupIsStored();

        region.InterruptStore(TimeSpan.FromSeconds(10));

        Assert.DoesNotContain(_log, line => line.Contains("Wrote and verified", StringComparison.Ordinal));
        Assert.Contains(_log, line => line.Contains("a full backup has failed", StringComparison.Ordinal));
        Pass();
        Assert.NotNull(region.Read(BackupRecords.Schedule)?.Good);
        Assert.True(region.Read(BackupRecords.Lineage)?.IsAnchored);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Damage_in_a_full_backup_is_found_although_an_outage_has_prevented_its_read_back(bool isStoreDown)
    {
        (Region region, string name) = StartUntilFullBackupIsStored();
        _world.Share.Files[name][^1] ^= 1;

        if (isStoreDown) region.InterruptStore(TimeSpan.FromSeconds(3));
        else (_world.Share.HasFaults, _world.Share.DownUntil) = (true, _world.Root.Time.Now + TimeSpan.FromSeconds(1));
        Pass();

        Assert.Contains(_log, line => line.Contains($"{name}' is damaged", StringComparison.Ordinal));
    }

    [Fact]
    public void A_full_destination_fails_no_check_of_its_folder_and_a_restore_names_the_way_out()
    {
        Region first = Start(Scheduled);
        first.Silos.ForEach(silo => silo.Kill());
        Remove($"{first.Store:N}/lineage/");
        using var full = new SimulatedPlace(_world.Share.Files, (name, _) =>
        {
            Remove(name);
            throw new IOException("No space left.");
        });
        var folder = new OwnFolder(first.Client, full, () => null, first.Seeds, default);
        Assert.False(first.Cluster.Run(() => folder.IsMissingAsync(first.Store!.Value, default)));

        using var source = new BackupSource(full, key: null);
        var claim = new RestoreClaim(
            Start(Scheduled with { To = null }).Client, full, source, latest: null, first.Seeds, default);
        BackupFile backup = _world.Root.Run(() => source.OpenLatestAsync(latest: null, _world.Root.Time.GetUtcNow(), default))!;
        Assert.Contains("make room", Assert.Throws<IOException>(() => _world.Root.Run(() => claim.TryClaimAsync(backup, default))).Message);
    }

    [Fact]
    public void A_silo_that_is_refused_after_its_store_was_confirmed_passes_no_request()
    {
        ServingState state = ServingRules.Step(ServingRules.Begin(StoreSource.None), new Observation.Whole(), default, default);
        Assert.Null(state.WhyHeldBack);
        Assert.Equal("wrong id", ServingRules.Step(state, new Observation.Failed(new IOException("wrong id")), default, default).WhyHeldBack);
    }

    [Fact]
    public void A_standby_of_any_age_holds_its_clients_after_the_promotion_but_not_for_ever()
    {
        ServingState state = ServingRules.Begin(StoreSource.Follow);
        var survey = new Observation.Surveyed(IsMember: true, HasLeaders: true, NeedsAbsentSilos: false);
        var record = new StandbyRecord(Guid.Empty);
        Step(0, survey, new Observation.StandbyRead(record, IsCurrent: true));
        Step(60, new Observation.StandbyRead(record with { IsPromoted = true }, IsCurrent: true), survey, new Observation.Whole());
        Assert.True(state.HoldsClients);
        Assert.True(ServingRules.IsDue(state, ServingWork.Survey));
        Step(62, survey);
        Assert.False(state.HoldsClients);

        void Step(int minute, params Observation[] observations) => state = observations.Aggregate(
            state, (before, seen) => ServingRules.Step(before, seen, TimeSpan.FromMinutes(minute), default));
    }

    private static string? Problem(Region region) => region.Silos[0].State.LineageProblem;

    private static string Demote(Region region) =>
        region.Cluster.Run(() => new StandbyControl(region.Client, region.Client.Time).DemoteAsync(default));

    private string Promote(Region region, bool choosesHistory = false)
    {
        var control = new StandbyControl(region.Client, region.Client.Time) { ChoosesHistory = choosesHistory };
        string answer = region.Cluster.Run(() => control.PromoteAsync(BackupRecords.NewId(region.Client), default));
        Pass();
        Assert.True(region.Serves);
        return answer;
    }

    private void Pass() => _world.Root.RunFor(TimeSpan.FromSeconds(20));

    private Region Start(BackupSettings settings, string seeds = "east")
    {
        var region = new Region(_world, seeds, settings) { Seeds = seeds };
        Restart(region, settings);
        return region;
    }

    private (Region Region, string Name) StartUntilFullBackupIsStored()
    {
        var region = new Region(_world, "east", Usual) { Seeds = "east" };
        region.Start();
        _world.Root.RunUntil(() => Find() is not null, TimeSpan.FromMinutes(1), "the first full backup is stored");
        return (region, Find()!);

        string? Find() => _world.Share.Files.Keys.FirstOrDefault(name => name.Contains("log/full/", StringComparison.Ordinal));
    }

    private void Restart(Region region, BackupSettings settings)
    {
        region.Settings = settings;
        region.Cluster.StartNode(region.Cluster.Names[0]);
        region.Silos.Add(new RegionSilo(region, "a", settings));
        Pass();
        region.Store = region.Read(BackupRecords.Schedule)?.Store;
    }

    private string? Refusal(BackupSettings settings) => Start(settings).Silos[0].State.Refusal?.Message;

    private void Write(Region region)
    {
        Assert.True(region.Cluster.Run(region.Silos[0].TryWriteAsync));
        _world.Root.RunFor(TimeSpan.FromSeconds(3));
    }

    private void Remove(string prefix)
    {
        foreach (string name in _world.Share.Files.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)).ToArray())
            _world.Share.Files.Remove(name);
    }

    /// <summary>Restores, writes and backs up as 0.4.0 does, and leaves the cluster stopped.</summary>
    private Region RestoreWithoutRecord(Region from)
    {
        Region region = Start(Scheduled with { To = null, RestoreFrom = StoredBackup.FolderOf(from.Store!.Value) });
        Write(region);
        KvClient client = region.Client;
        var record = new ScheduleRecord(BackupRecords.NewId(client)) { Writer = "a" };
        var taker = new BackupTaker(client, new SimulatedPlace(_world.Share.Files), () => null, Scheduled.Keep, Scheduled.Every, client.Time);
        region.Cluster.Run(async () =>
        {
            await BackupRecords.Lineage.WriteAsync(client, new(), default);
            await BackupRecords.Schedule.WriteAsync(client, record, default);
            await BackupRecords.Schedule.WriteAsync(client, await taker.RunAsync(record, default), default);
        });
        region.Store = record.Store;
        region.Crash();
        return region;
    }
}
