using System.Diagnostics;
using Orleans.Raft.Ledger;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests the embedded host as a process, with options and standard streams.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ProcessTests(ITestOutputHelper output) : IDisposable
{
    private static readonly string Program = Path.Combine(AppContext.BaseDirectory, "Orleans.Raft.Embedded.dll");

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    private readonly string _directory = Directory.CreateTempSubdirectory("process-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task No_acknowledged_write_is_lost_over_several_kills()
    {
        const ulong Seed = 5;
        int kills = Effort.Of(2, thorough: 5), acknowledgements = 600 * kills;
        await using var host = new EmbeddedHost(_directory);
        LedgerResult result = await new LedgerRun(host, new LedgerBook(Seed), kills, acknowledgements,
            output.WriteLine).RunAsync();
        output.WriteLine($"seed {Seed}: {result.Acknowledged} acknowledged of {result.Written} written over "
            + $"{result.Kills} kills");
        Assert.Empty(result.Lost);
        Assert.Equal(kills, result.Recoveries.Count);
        Assert.True(result.Acknowledged >= acknowledgements, $"only {result.Acknowledged} writes were acknowledged");
    }

    /// <summary>
    /// The ledger is the test program that checks for lost writes. If it is killed, the store processes that it started
    /// must exit too.
    /// </summary>
    [Fact]
    public async Task A_store_ends_when_the_ledger_that_started_it_is_killed()
    {
        string ledger = typeof(LedgerRun).Assembly.Location;
        string[] command = [ledger, "ledger", "--kills", "1", "--acks", "1000000", "--data", _directory];
        var start = new ProcessStartInfo("dotnet", command) { RedirectStandardOutput = true };
        LifeLine.Tie(start);
        using Process process = Process.Start(start)!;
        try
        {
            string last = Path.Combine(_directory, "node-3");
            await Wait.UntilAsync("the ledger's store runs", () => Directory.Exists(last) && !IsFree());
            // The ledger itself does not read standard input. The LifeLine hook does, and exits when it is closed.
            process.StandardInput.Close();
            await process.WaitForExitAsync().WaitAsync(Deadline);
            await Wait.UntilAsync("the store's process has ended", IsFree);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }

        bool IsFree() => Run("exit\n").ExitCode == 0;
    }

    [Theory]
    [InlineData("--nodes", "0")]
    [InlineData("--nodes", "many")]
    [InlineData("--groups", "-1")]
    [InlineData("--split-at", "b,a")]
    [InlineData("--split-at", "a\\q")]
    [InlineData("--nonsense", "1")]
    public void Bad_options_exit_with_2_and_one_line_of_reason(params string[] arguments)
    {
        (int exitCode, string printed, string errors) = Run("", arguments);
        Assert.Equal(2, exitCode);
        Assert.Empty(printed);
        Assert.StartsWith("ERR ", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void Starting_with_fewer_than_three_nodes_prints_a_warning()
    {
        (int exitCode, string printed, string errors) = Run("put a 1\nget a\n", "--nodes", "1");
        Assert.Equal(0, exitCode);
        Assert.Equal("OK\n1\n", printed);
        Assert.Contains("Warning: with 1 node", errors, StringComparison.Ordinal);
        Assert.Contains("run 'node add node-2' and 'node add node-3'", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_lost_its_folder_is_reported_at_the_start()
    {
        Assert.Equal(0, Run("put a 1\n").ExitCode);
        Directory.Delete(Path.Combine(_directory, "node-2"), recursive: true);
        (int exitCode, string printed, string errors) = Run("get a\n");
        Assert.Equal(0, exitCode);
        Assert.Equal("1\n", printed);
        Assert.StartsWith("Warning: node-2 does not run: there is no data in", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void Disabling_fsync_prints_a_warning_that_writes_may_be_lost()
    {
        (int exitCode, _, string errors) = Run("put a 1\n", "--no-fsync");
        Assert.Equal(0, exitCode);
        Assert.Contains("power failure", errors, StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_command_makes_the_exit_code_1()
    {
        (int exitCode, string printed, _) = Run("nonsense\nput a 1\n");
        Assert.Equal(1, exitCode);
        Assert.StartsWith("ERR UnknownCommand", printed, StringComparison.Ordinal);
        Assert.EndsWith("OK\n", printed, StringComparison.Ordinal);
    }

    [Fact]
    public void The_help_lists_the_options_and_the_commands()
    {
        (int exitCode, string printed, _) = Run("", "--help");
        Assert.Equal(0, exitCode);
        Assert.Matches(@"(?s)Usage:.*--no-fsync.*Commands:\s+put +Sets", printed);
    }

    private (int ExitCode, string Output, string Errors) Run(string input, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", [Program, "--data", _directory, "--timeout", "60", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using Process process = Process.Start(start)!;
        Task<string> errors = process.StandardError.ReadToEndAsync();
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        string printed = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, printed, errors.Result);
    }
}
