using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.Mutations;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>A silo dies after it has stored a file of a continuous backup, and before it has read it back.</summary>
public sealed class VerifiedBackupTests
{
    [Fact]
    public void Detects_a_full_backup_that_counts_although_nobody_has_read_it() => Mutation.IsFound(
        FaultPoint.UnverifiedFileTrusted, "counts before it is verified", faults => DamageAndKill("/full/", faults));

    [Fact]
    public void A_damaged_merged_file_of_a_dead_shipper_is_found() => DamageAndKill("/minutes/", default);

    [Fact]
    public void The_first_status_with_verified_files_is_read()
    {
        byte[] stored = [1, .. """
            {"Store":"00000000-0000-0000-0000-000000000007","Log":{"Verified":{"Full":1,"Hour":-1,"Minute":3}}}
            """u8];
        Assert.Equal(new VerifiedFiles(Full: 1, Hour: -1, Minute: 3),
            BackupRecords.Schedule.Decode(stored).Log!.Verified);
    }

    private static void DamageAndKill(string folder, FaultPoints faults)
    {
        List<string> log = [];
        var world = new LineageWorld(seed: 1, faults, log.Add) { IsBusy = true };
        var settings = new BackupSettings("", TimeSpan.FromHours(1), new(null, 100), null, null, null)
        {
            Continuous = new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), TimeSpan.FromDays(7))
            {
                Merged = (5, 3600),
                Faults = faults,
            },
        };
        var region = new Region(world, "east", settings) { Seeds = "east" };
        region.Cluster.StartNode(region.Cluster.Names[0]);
        region.Silos.Add(new RegionSilo(region, "a", settings));
        world.Root.RunUntil(() => Find() is not null, TimeSpan.FromMinutes(2), "the file is stored");
        string name = Find()!;
        world.Share.Files[name][^40] ^= 1;

        region.Restart(region.Silos[0]);

        for (int tenth = 0; tenth < 400; tenth++)
        {
            world.Root.RunFor(TimeSpan.FromSeconds(0.1));
            Assert.True(region.Read(BackupRecords.Schedule)?.Good is null || HasLogged("Wrote and verified"),
                "the full backup counts before it is verified");
        }
        Assert.True(HasLogged($"{name}' is damaged"), string.Join('\n', log));
        world.IsBusy = false;
        world.Root.RunFor(TimeSpan.FromSeconds(5));
        var restored = new Region(world, "west", settings with { To = null, Continuous = null, RestoreFrom = "" })
        {
            Seeds = "west",
        };
        restored.Cluster.StartNode(restored.Cluster.Names[0]);
        restored.Silos.Add(new RegionSilo(restored, "a", restored.Settings));
        world.Root.RunUntil(() => restored.Serves, TimeSpan.FromMinutes(1), "the backup is restored");
        Assert.Equal(region.ReadKeys(), restored.ReadKeys());

        string? Find() =>
            world.Share.Files.Keys.FirstOrDefault(file => file.Contains(folder, StringComparison.Ordinal));

        bool HasLogged(string text) => log.Exists(line => line.Contains(text, StringComparison.Ordinal));
    }
}
