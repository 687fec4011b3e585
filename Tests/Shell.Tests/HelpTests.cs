using System.Text;

namespace Orleans.Raft.Shell.Tests;

public sealed class HelpTests
{
    [Fact]
    public async Task Every_command_explains_itself_without_a_cluster()
    {
        foreach (ShellCommand command in CommandTable.All)
        {
            string help = await RunOfflineAsync(0, command.Name, "--help");
            Assert.StartsWith($"{command.Usage}\n{command.Summary}\n", help);
            Assert.Equal(help, await RunOfflineAsync(0, "help", command.Name));
            Assert.Contains($"\n  {command.Name} ", HelpCommand.Overview(isEmbedded: true));
            Assert.Equal(command.Name is not ("kill" or "start" or "isolate" or "heal"),
                HelpCommand.Overview(isEmbedded: false).Contains($"\n  {command.Name} ", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_command_with_help_does_nothing_else()
    {
        var cluster = new FakeCluster();
        using var output = new MemoryStream();
        Assert.Equal(0, await new ShellSession(cluster, cluster, null, null, new ShellOptions())
            .ExecuteAsync(["put", "k", "v", "--help"], output));
        Assert.StartsWith("put K V", Encoding.UTF8.GetString(output.ToArray()));
        Assert.Equal(0, cluster.Puts);
    }

    [Theory]
    [InlineData("stauts", "did you mean status? Type")]
    [InlineData("delete", "did you mean del? Type")]
    [InlineData("delte", "did you mean del? Type")]
    [InlineData("PUT", "did you mean put? Type")]
    [InlineData("quit", "did you mean exit? Type")]
    [InlineData("remind", "did you mean reminders? Type")]
    [InlineData("nodse", "did you mean nodes or node? Type")]
    [InlineData("fly", "type")]
    [InlineData("x", "type")]
    public async Task A_mistyped_command_names_the_likely_one(string typed, string advice) => Assert.Equal(
        $"ERR UnknownCommand: '{typed}'; {advice} help for the commands\n", await RunOfflineAsync(1, typed, "k"));

    [Fact]
    public async Task A_mistyped_option_names_the_likely_one() => Assert.StartsWith(
        "ERR UnknownOption: scan: '--prefx=a'; did you mean --prefix? usage: scan ",
        await RunOfflineAsync(1, "scan", "--prefx=a"));

    [Theory]
    [InlineData("get k", true)]
    [InlineData("put k -- --help", true)]
    [InlineData("scan --prefix --help", true)]
    [InlineData("backups --json", true)]
    [InlineData("backups folder", false)]
    [InlineData("backup -- --verify", true)]
    [InlineData("backup file --verify", false)]
    public void Only_commands_that_use_the_cluster_wait_for_it(string line, bool needs) =>
        Assert.Equal(needs, OfflineCommands.NeedsCluster(line.Split(' ')));

    private static async Task<string> RunOfflineAsync(int code, params string[] words)
    {
        Assert.False(OfflineCommands.NeedsCluster(words));
        using var output = new MemoryStream();
        Assert.Equal(code,
            await OfflineCommands.ExecuteAsync(words, new PlainOutput(output), TextWriter.Null, default));
        return Encoding.UTF8.GetString(output.ToArray());
    }
}
