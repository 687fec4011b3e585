using System.Diagnostics;
using System.Runtime.Versioning;
using System.Text;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Shell.Tests;

/// <summary>Tests exports to files, links and pipes.</summary>
public sealed class ExportTargetTests : ShellTests
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly FakeCluster _cluster = new();

    [UnixFact]
    [UnsupportedOSPlatform("windows")]
    public async Task Only_the_owner_can_read_a_new_file_and_an_old_one_keeps_its_mode()
    {
        await RunAsync("put a 1", $"export {PathOf("new")}");
        Assert.Equal(OwnerOnly, File.GetUnixFileMode(PathOf("new")));

        const UnixFileMode Shared = OwnerOnly | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead;
        File.WriteAllText(PathOf("old"), "old");
        File.SetUnixFileMode(PathOf("old"), Shared);
        await RunAsync($"export {PathOf("old")}");
        Assert.Equal(Shared, File.GetUnixFileMode(PathOf("old")));
        Assert.Equal("a\t1\n", File.ReadAllText(PathOf("old")));
    }

    [UnixTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_link_stays_and_its_target_is_written(bool exists)
    {
        Directory.CreateDirectory(PathOf("backups/today"));
        if (exists) File.WriteAllText(PathOf("backups/rows"), "old");
        File.CreateSymbolicLink(PathOf("directory"), "backups/today");
        File.CreateSymbolicLink(PathOf("directory/second"), "../rows");
        File.CreateSymbolicLink(PathOf("first"), "directory/second");
        await RunAsync("put a 1", $"export {PathOf("first")}");
        Assert.Equal("directory/second", new FileInfo(PathOf("first")).LinkTarget);
        Assert.Equal("../rows", new FileInfo(PathOf("directory/second")).LinkTarget);
        Assert.Equal("a\t1\n", File.ReadAllText(PathOf("backups/rows")));
        Assert.Single(Directory.GetFiles(PathOf("backups")));
    }

    [UnixFact]
    public async Task Links_that_form_a_circle_are_refused_and_stay()
    {
        File.CreateSymbolicLink(PathOf("a"), "b");
        File.CreateSymbolicLink(PathOf("b"), "a");
        Assert.Contains("circle", await ExpectErrorAsync("FileFailed", $"export {PathOf("a")}"));
        Assert.Equal(("b", "a"), (new FileInfo(PathOf("a")).LinkTarget, new FileInfo(PathOf("b")).LinkTarget));
    }

    [LinuxTheory, Trait(Tier.Name, Tier.All)]
    [InlineData("pipe")]
    [InlineData("link")]
    public async Task Rows_can_be_exported_to_a_pipe_and_imported_from_one(string name)
    {
        using (Process made = Process.Start("mkfifo", [PathOf("pipe")])) await made.WaitForExitAsync();
        File.CreateSymbolicLink(PathOf("link"), "pipe");
        Task<string> reader = Task.Run(() => File.ReadAllText(PathOf("pipe")));
        await ExpectDoneAsync("exported 1 rows", "put a 1", $"export {PathOf(name)}");
        Assert.Equal("a\t1\n", await reader);

        Task writer = Task.Run(() => File.WriteAllText(PathOf("pipe"), "b\t2\nc\t3\n"));
        await ExpectDoneAsync("imported 2 rows", $"import {PathOf(name)}");
        await writer;
        await ExpectAsync(["scan '' ''"], "a\t1", "b\t2", "c\t3", "(3 rows)");
    }

    /// <summary>
    /// An import infers the file's format from the first line. That must work whichever key is exported first.
    /// </summary>
    [Fact]
    public async Task An_export_can_be_imported_whatever_its_first_row_is()
    {
        string[] keys = ["key,value", "key;value", "sep=;", "[", "{", "{\"key\":\"a\",\"value\":\"b\"}", " ", "\t", "\r", "\n",
            "a\rb", "\uFEFF", "\uFEFFkey", "PK\x03\x04", "BZh91AY&SY", "#", "\"", "\0"];
        byte[][] all = [.. keys.Select(Encoding.UTF8.GetBytes), [0x1F, 0x8B, 8], [0xFF, 0xFE], [0xFE, 0xFF], [0xD6]];
        await ExpectDoneAsync("imported 0 rows", $"export {PathOf("empty.csv")}", $"import {PathOf("empty.csv")}");
        foreach (byte[] key in all)
        {
            foreach (string name in new[] { "a.tsv", "a.csv", "a.json", "a.ndjson", "a.gz", "a.ndjson.gz", "a" })
            {
                string row = $"{ByteText.Escape(key)} as {name}";
                await _cluster.PutAsync(key, key);
                await ExpectDoneAsync("exported 1 rows", $"export {PathOf(name)}");
                await _cluster.DeleteAsync(key);
                (string output, _) = await RunAsync($"import {PathOf(name)}");
                Assert.True(output.StartsWith("imported 1 rows", StringComparison.Ordinal), $"{row}: {output}");
                Assert.True((await _cluster.GetAsync(key))?.Span.SequenceEqual(key), row);
                await _cluster.DeleteAsync(key);
            }
        }
    }

    protected override Task<ShellHost> StartHostAsync() =>
        Task.FromResult(new ShellHost(_cluster, _cluster, Faults: null, Nodes: null));

    protected override Task StopHostAsync() => Task.CompletedTask;

    private async Task ExpectDoneAsync(string done, params string[] lines)
    {
        (string output, int exitCode) = await RunAsync(lines);
        Assert.Contains(done, output);
        Assert.Equal(0, exitCode);
    }
}
