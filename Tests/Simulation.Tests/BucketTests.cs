using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;
using static Orleans.Raft.Simulation.Tests.ShippingTests;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>What real buckets do to a continuous backup: they archive, expire and lock files, and charge for each request.</summary>
public sealed class BucketTests
{
    [Fact]
    public void An_archived_full_backup_is_reported_and_replaced() => ArchiveFull(default);

    [Fact]
    public void A_lost_moment_is_reported_by_every_shipper_until_the_next_full_backup() => LoseOldSegment(default);

    [Fact]
    public void A_server_that_lets_large_uploads_overwrite_gets_backups_and_still_fences() => ShipToCarelessServer(default);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Changes_that_exceed_one_request_to_such_a_server_become_a_full_backup(bool changesShipper)
    {
        Scene scene = Busy(new Scene { Place = { IgnoresConditionOfParts = true, PartBytes = 100 } }, seconds: 3);
        GoodBackup? before = scene.Backup.Record!.Good;
        byte[] noise = new byte[2 * scene.Settings.MaxRequestBytes];
        new Random(1).NextBytes(noise);
        scene.Write("B", Convert.ToBase64String(noise));
        scene.Ship(seconds: 1);
        Assert.Contains(scene.Warnings, warning => warning.Contains("a full backup replaces", StringComparison.Ordinal));
        Assert.Equal(before, scene.Backup.Record.Good);

        if (changesShipper) scene.Backup = scene.NewSilo("silo");
        Busy(scene, seconds: 6);
        Assert.Equal($"A=5 B={Convert.ToBase64String(noise)}", scene.Restore());
        Assert.True(scene.Backup.Record is { Failure: null, Log: { AwaitsFull: false, Problem: null } });
    }

    [Fact]
    public void An_unreadable_store_is_skipped_only_if_it_was_replaced() => HideStore(default);

    [Fact]
    public void A_full_backup_that_is_cut_short_is_replaced_also_by_the_next_shipper()
    {
        Scene scene = Busy(new Scene(), seconds: 4);
        string full = FirstIn(scene, "full");
        scene.Files[full] = scene.Files[full][..^1];
        scene.Backup = scene.NewSilo("silo");
        AwaitProblem(scene);
        Assert.Matches("is damaged[^;]*; moments that need this file cannot be restored", string.Join('\n', scene.Warnings));
        scene.Backup = scene.NewSilo("silo");
        scene.Ship(seconds: 3);
        Assert.Equal("A=3", scene.Restore());
    }

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(0, 0, true)]
    [InlineData(1, 0, false)]
    [InlineData(2, 2, false)]
    [InlineData(4, 0, true)]
    public void A_segment_in_place_of_a_lost_one_is_reported_and_every_offered_moment_can_be_restored(int behind, int lostFor, bool changesShipper)
    {
        // The positions include the ends of a minute and an hour.
        for (int seconds = 8; seconds < 14; seconds++) ReplaceSegment(Busy(new Scene(), seconds), behind, lostFor, changesShipper);
    }

    [Fact]
    public void A_restore_goes_around_an_archived_merged_file()
    {
        Scene scene = Busy(new Scene(), seconds: 12);
        scene.Place.Archived.Add(FirstIn(scene, "hours"));
        Assert.Equal("A=11", scene.Restore());
    }

    [Theory]
    [InlineData(4, 12, false)]
    [InlineData(3600, 4, true)]
    public void Files_stay_for_the_longer_time_and_their_removal_is_no_problem(int keepAll, int keep, bool stays)
    {
        Scene scene = Busy(new Scene(keepAllSeconds: keepAll, keepSeconds: keep), seconds: 2);
        string full = FirstIn(scene, "full");
        Assert.Null(Busy(scene, seconds: 30).Backup.Record!.Log!.Warning);
        Assert.Equal(stays, scene.Files.ContainsKey(full));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Earlier_scheduled_backups_go_only_if_the_full_backup_that_replaces_them_is_sound(bool isSound)
    {
        Scene scene = Busy(new Scene(), seconds: 2);
        var log = new SegmentLog(scene.Place, StoredBackup.FolderOf(scene.Backup.Record!.Store), () => null);
        scene.Cluster.Run(() => log.ListAsync(default));
        LogFile full = Assert.Single(log.Index.All(LogFileKind.Full));
        BackupHead head = scene.Cluster.Run(() => log.OpenAsync(full, default)).Head;
        string earlier = StoredBackup.NameOf(head, head.Moment.AddSeconds(-1));
        scene.Files[earlier] = [];
        scene.Cluster.Run(() => log.ListAsync(default));

        // The checker excludes the file after the merger has chosen it.
        if (!isSound) scene.Place.OnRead = (_, _) => log.Index.Exclude(full);
        var merger = new LogMerger(log, new(TimeSpan.Zero, TimeSpan.Zero, TimeSpan.Zero), scene.Cluster.Time);
        scene.Cluster.Run(() => merger.MergeFullAsync(head.Log!, default));

        Assert.Equal(!isSound, scene.Files.ContainsKey(earlier));
    }

    [Fact]
    public void An_idle_store_downloads_no_file_of_a_locked_bucket_again()
    {
        var scene = new Scene(keepAllSeconds: 4, keepSeconds: 4) { Place = { RefusesDeletes = true } };
        Busy(scene, seconds: 16).Ship(seconds: 4);
        int longest = 0, files = scene.Files.Count;
        scene.Place.OnRead = (_, bytes) => longest = Math.Max(longest, bytes);
        scene.Ship(seconds: 5);
        Assert.Equal(Encryption.HeaderBytes, longest);
        scene.Place.RefusesDeletes = false;
        scene.Ship(seconds: 2);
        Assert.True(scene.Files.Count < files);
    }

    [Fact]
    public void An_idle_store_rarely_writes_its_record_but_a_dead_shipper_is_replaced_soon_after_a_write()
    {
        Scene scene = Busy(new Scene(), seconds: 2);
        scene.Ship(seconds: 22);
        ContinuousBackup other = scene.NewSilo("other");
        HashSet<DateTimeOffset?> renewals = [];
        for (int second = 0; second < 24; second++)
        {
            scene.Ship(seconds: 1);
            scene.Cluster.Run(() => other.StepAsync(default));
            renewals.Add(other.Record!.Attempted);
        }
        Assert.Equal((2, "silo"), (renewals.Count, other.Record!.Writer));

        scene.Backup = other;
        scene.Write("A", "late");
        scene.Ship(seconds: 6);
        Assert.Equal("A=late", scene.Restore());
    }

    [Fact]
    public void A_silo_that_stops_wakes_an_idle_shipper_and_does_not_replace_it()
    {
        var scene = new Scene();
        scene.Ship(seconds: 24);
        ContinuousBackup stopping = scene.NewSilo("stopping");
        stopping.IsUrgent = true;
        for (int second = 0; second < 4; second++)
        {
            scene.Cluster.Run(() => stopping.StepAsync(default));
            scene.Ship(seconds: 1);
            Assert.Equal(("silo", 0), (scene.Backup.Record!.Writer, scene.Backup.Record.SecondsAtRisk(scene.Cluster.Time.GetUtcNow())));
        }
    }

    [Fact]
    public void A_standby_downloads_a_segment_once_and_its_marker_counts_although_its_claim_cannot_be_read()
    {
        Scene scene = Busy(new Scene(), seconds: 3);
        var place = new SimulatedPlace(scene.Files);
        var standby = new Standby(scene, place);
        int reads = 0;
        Busy(scene, seconds: 1);
        place.OnRead = (_, _) => reads++;
        standby.Step();
        Assert.Equal(1, reads);

        standby.Promote();
        scene.Place.OnRead = (_, _) => throw new UnauthorizedAccessException();
        scene.Step();
        Assert.True(scene.Backup.Retirement?.IsReplaced);
    }

    [Fact]
    public async Task A_recent_listing_finds_the_tip_and_the_way_that_a_full_one_finds()
    {
        for (int seed = 0; seed < Effort.Of(40, thorough: 2000); seed++)
        {
            var random = new Random(seed);
            SortedDictionary<string, byte[]> files = new(StringComparer.Ordinal);
            int first = LogFile.SegmentsInFolder - random.Next(100), last = first + random.Next(200), losses = 2 << random.Next(6);
            files[LogFile.NameOf("", LogFileKind.Full, first, first)] = [];
            for (int to = first + 1; to <= last; to++)
            {
                foreach ((LogFileKind kind, int length) in new[] { (LogFileKind.Second, 1), (LogFileKind.Minute, 5), (LogFileKind.Hour, 25) })
                    if (to % length == 0 && random.Next(losses) > 0) files[LogFile.NameOf("", kind, Math.Max(first, to - length), to)] = [];
            }
            using var place = new SimulatedPlace(files);
            SegmentLog all = new(place, "", () => null), recent = new(place, "", () => null);
            await all.ListAsync(default);
            await recent.ListRecentAsync(default);
            Assert.Equal((seed, all.Index.Tip, all.Index.IsWhole), (seed, recent.Index.Tip, recent.Index.IsWhole));
        }
    }

    [Fact]
    public void The_first_status_with_a_reach_is_read()
    {
        byte[] stored = [1, .. """
            {"Store":"00000000-0000-0000-0000-000000000007","Log":{"IsIdle":true,"Excluded":"e","Break":{"Last":null},
            "Reach":{"First":1,"EveryCutFrom":2,"LastFull":3,"LastFullBytes":4,"Holes":5},"Loss":"l","CheckFailure":"c"}}
            """u8];
        Assert.Equal(new LogStatus { IsIdle = true, Excluded = "e", Break = new(Last: null), Reach = new(1, 2, 3, 4, 5), Loss = "l", CheckFailure = "c" },
            BackupRecords.Schedule.Decode(stored).Log);
    }

    internal static void ArchiveFull(FaultPoints faults)
    {
        Scene scene = Busy(new Scene(faults: faults), seconds: 4);
        scene.Place.Archived.Add(FirstIn(scene, "full"));
        Assert.Contains("archive class", AwaitProblem(scene));
        Assert.Null(scene.Backup.Record!.LastMoment);
        scene.Ship(seconds: 3);
        Assert.Equal(("A=3", null), (scene.Restore(), scene.Backup.Record.Log!.Problem));
    }

    internal static void LoseOldSegment(FaultPoints faults)
    {
        Scene scene = Busy(new Scene(faults: faults), seconds: 10);
        DateTimeOffset? before = scene.Backup.Record!.Log!.EveryCutFrom;
        scene.Files.Remove(LogFile.NameOf(StoredBackup.FolderOf(scene.Backup.Record.Store), LogFileKind.Second, 0, 1));
        string problem = AwaitProblem(scene);
        Assert.True(scene.Backup.Record.Log.EveryCutFrom > before);
        scene.Backup = scene.NewSilo("silo");
        Assert.Equal(problem, Busy(scene, seconds: 2).Backup.Record!.Log!.Problem);
        scene.Cluster.Run(() => BackupRecords.Wish.WriteAsync(scene.Client, new BackupWish(LogFile.NewId(0, 1)), default));
        Assert.Null(Busy(scene, seconds: 3).Backup.Record!.Log!.Problem);
    }

    internal static void ShipToCarelessServer(FaultPoints faults)
    {
        Scene scene = new(faults: faults) { Place = { IgnoresConditionOfParts = true, PartBytes = 100 } };
        Assert.Equal("A=7", Busy(scene, seconds: 8).Restore());

        // A rival takes the position after the shipper has seen that it is free.
        (string? taken, byte[] claim) = (null, [1]);
        scene.Place.OnCreate = name =>
        {
            if (taken is null && name.Contains("/seconds/", StringComparison.Ordinal)) scene.Files[taken = name] = claim;
        };
        Busy(scene, seconds: 1);
        Assert.True(scene.Files[taken!] == claim, "the silo has shipped over another writer's segment");
    }

    internal static void HideStore(FaultPoints faults)
    {
        Scene scene = Busy(new Scene(faults: faults), seconds: 3);
        Guid other = LogFile.NewId(1, 1);
        scene.Cluster.Run(() => new LineageFiles(scene.Place, other).ChangeAsync(record => record with { IsAsked = true }, default));
        scene.Place.Archived.UnionWith(scene.Files.Keys.Where(name => StoreFamily.StoreOf(name) == other));
        Assert.True(Record.Exception(scene.Restore)?.Message.Contains("may hold the backup", StringComparison.Ordinal) == true, "the restore has guessed");
        scene.Cluster.Run(() => new LineageFiles(scene.Place, scene.Backup.Record!.Store)
            .ChangeAsync(record => record with { Origin = StoreOrigin.After(other, null) }, default));
        Assert.Equal("A=2", scene.Restore());
    }

    internal static void ReplaceSegment(FaultPoints faults) =>
        ReplaceSegment(Busy(new Scene(faults: faults), seconds: 8), behind: 0, lostFor: 0, changesShipper: false);

    private static void ReplaceSegment(Scene scene, int behind, int lostFor, bool changesShipper)
    {
        var log = new SegmentLog(scene.Place, StoredBackup.FolderOf(scene.Backup.Record!.Store), () => null);
        scene.Cluster.Run(() => log.ListAsync(default));
        LogFile lost = log.Index.FilesAt(log.Index.Tip - behind)[0];
        BackupHead stray = scene.Cluster.Run(() => log.OpenAsync(lost, default)).Head with { Id = LogFile.NewId(lost.To, 7) };
        scene.Files.Remove(lost.File.Name);
        scene.Ship(lostFor);
        scene.Cluster.Run(() => log.TryAddAsync(lost.Kind, lost.From, stray, AsyncEnumerable.Empty<BackupRow>(), null, default));
        Busy(scene, seconds: 1);
        if (changesShipper) scene.Backup = scene.NewSilo("silo");
        Busy(scene, seconds: 2).Ship(seconds: 10);

        Assert.Equal("A=1", scene.Restore());
        LogStatus status = scene.Backup.Record!.Log!;
        Assert.True(status.Warning is not null, $"nothing is reported of position {lost.To}");
        scene.Cluster.Run(() => log.ListAsync(default));
        for (long position = status.Reach!.EveryCutFrom; position <= log.Index.Tip; position++)
            Assert.Equal(position, scene.Cluster.Run(() => log.OpenCutAsync(position, default)).Head.Log!.Position);
    }

    private static Scene Busy(Scene scene, int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            scene.Write("A", $"{second}");
            scene.Ship(seconds: 1);
        }
        return scene;
    }

    private static string FirstIn(Scene scene, string folder) => scene.Files.Keys.First(name => name.Contains($"/{folder}/", StringComparison.Ordinal));

    private static string AwaitProblem(Scene scene)
    {
        for (int second = 0; second < 5 && scene.Backup.Record?.Log!.Problem is null; second++) scene.Ship(seconds: 1);
        Assert.True(scene.Backup.Record!.Log!.Problem is not null, "no problem is reported");
        return scene.Backup.Record.Log.Problem;
    }
}
