using System.Text;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Shell;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Starts this build on what the embedded store of each release has left.</summary>
public sealed class EmbeddedStoreTests
{
    public static TheoryData<string> Releases => Archive.Since("0.1.0");

    public static TheoryData<string> ReleasesWithBackups => Archive.Since("0.2.0");

    [Fact]
    public void Every_release_has_an_archive() => Assert.Equal(
        File.ReadLines(Path.Combine(ProgramFiles.Repository!, "Tests", "releases")).Select(line => line.Split(' ')[0]),
        Archive.Releases);

    [Theory, MemberData(nameof(Releases))]
    public async Task The_directory_opens_whole(string release)
    {
        using var archive = new Archive(release, "embedded");
        await RequireWholeAsync(archive, "data");
    }

    [Theory, MemberData(nameof(Releases)), Trait(Tier.Name, Tier.All)]
    public async Task The_directory_opens_whole_with_any_one_node_lost(string release)
    {
        foreach (string lost in new[] { "node-1", "node-2", "node-3" })
        {
            using var archive = new Archive(release, "embedded");
            Directory.Delete(archive.PathOf(Path.Combine("data", lost)), recursive: true);
            await RequireWholeAsync(archive, "data");
        }
    }

    [Theory, MemberData(nameof(ReleasesWithBackups)), Trait(Tier.Name, Tier.All)]
    public async Task A_new_store_restores_the_chain_of_backups_whole(string release)
    {
        using var archive = new Archive(release, "embedded");
        string[] chain = [.. Directory.GetFiles(archive.PathOf(""), "*.bak").Order(StringComparer.Ordinal)];
        await using (EmbeddedCluster cluster = await SampleStore.StartAsync(archive.PathOf("new")))
        {
            var shell = new ShellSession(cluster.Client, cluster, faults: null, nodes: null, new ShellOptions());
            using var output = new MemoryStream();
            int exitCode = await shell.ExecuteAsync(["restore", .. chain], output);
            Assert.True(exitCode == 0, Encoding.UTF8.GetString(output.ToArray()));
        }
        await RequireWholeAsync(archive, "new");
    }

    /// <summary>Compares everything, and then repeats every kind of write.</summary>
    private static async Task RequireWholeAsync(Archive archive, string directory)
    {
        await using EmbeddedCluster cluster = await SampleStore.StartAsync(archive.PathOf(directory));
        archive.RequireContents(await SampleStore.DescribeAsync(cluster.Client, archive.Release));

        await SampleStore.WriteAsync(cluster.Client, archive.Release, "upgraded");
        Assert.Equal("early;late;upgraded;", await cluster.Client.GetTextAsync("z/appended"));
    }
}
