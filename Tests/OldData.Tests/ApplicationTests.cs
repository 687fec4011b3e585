using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Testing;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Starts this build on what an application of each release has left.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ApplicationTests
{
    public static TheoryData<string> Releases => Archive.Since("0.2.0");

    public static TheoryData<string> SomeReleases => [.. Effort.ThirdOrAll<string>(Releases)];

    public static TheoryData<string> ReleasesWithContinuousBackups => Archive.Since("0.4.0");

    [Theory, MemberData(nameof(Releases))]
    public async Task The_directories_of_three_silos_open_whole(string release)
    {
        using var archive = new Archive(release, "application");
        await using var silos = new ArchiveSilos(archive);
        await RequireWholeAsync(archive, await silos.StartAsync(SampleApplication.Silos, seeds: 3));
    }

    [Theory, MemberData(nameof(SomeReleases))]
    public async Task The_directories_open_whole_with_one_silo_lost(string release)
    {
        using var archive = new Archive(release, "application");
        await using var silos = new ArchiveSilos(archive);
        await RequireWholeAsync(archive, await silos.StartAsync(SampleApplication.Silos[1..], seeds: 3));
    }

    [Theory, MemberData(nameof(Releases))]
    public async Task A_new_cluster_restores_a_backup_whole(string release)
    {
        using var archive = new Archive(release, "application");
        await using var silos = new ArchiveSilos(archive);
        await RequireWholeAsync(
            archive, await silos.StartAsync(["new"], seeds: 1, ("RestoreFrom", archive.PathOf("full.bak"))));
    }

    [Theory, MemberData(nameof(ReleasesWithContinuousBackups))]
    public async Task A_new_cluster_restores_the_encrypted_continuous_backup_of_a_promoted_standby_whole(string release)
    {
        using var archive = new Archive(release, "application");
        await using var silos = new ArchiveSilos(archive);
        await RequireWholeAsync(archive, await silos.StartAsync(["new"], seeds: 1,
            ("RestoreFrom", archive.PathOf("backups")), ("Backup:KeyFile", archive.PathOf("backup.key"))));
    }

    /// <summary>Compares everything, and then writes through every provider.</summary>
    private static async Task RequireWholeAsync(Archive archive, IServiceProvider silo)
    {
        archive.RequireContents(await SampleApplication.DescribeAsync(silo, archive.Release));

        await SampleApplication.WriteAsync(silo, archive.Release, "upgraded");
        var grains = silo.GetRequiredService<IGrainFactory>();
        (_, Note note) = await grains.GetGrain<IStringNote>("both").Read();
        Assert.Equal(("upgraded", 3), (note.Text, note.Writes));
        Assert.Equal("earlylateupgraded".Length, await grains.GetGrain<IAccount>("payee").Add(0));
    }
}
