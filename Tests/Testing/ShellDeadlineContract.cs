using System.Diagnostics;
using Xunit;

namespace Orleans.Raft.Testing;

/// <summary>
/// Tests the shell's errors when calls take too long, on a host whose calls end after a second or two. Commands that
/// are expected to succeed are repeated until they do.
/// </summary>
public abstract class ShellDeadlineContract : ShellTests
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(3);

    [Fact]
    public async Task Commands_fail_by_their_deadline_while_no_majority_is_up()
    {
        string[] nodes = await NodesAsync();
        string[] majority = nodes[..((nodes.Length / 2) + 1)];
        await UntilPrintedAsync("put k v", "OK\n");
        await ExpectAsync([.. majority.Select(node => $"kill {node}")], [.. majority.Select(_ => "OK")]);

        (string output, int exitCode) = await RunAsync("put other v", "get k", "scan '' ''");
        Assert.Matches(
            @"\AERR (Unavailable|OutcomeUnknown): [^\n]+\nERR Unavailable: [^\n]+\nERR Unavailable: [^\n]+\n\z",
            output);
        Assert.Equal(1, exitCode);

        await ExpectAsync([.. majority.Select(node => $"start {node}")], [.. majority.Select(_ => "OK")]);
        await UntilPrintedAsync("get k", "v\n");
    }

    private async Task UntilPrintedAsync(string command, string expected)
    {
        long start = Stopwatch.GetTimestamp();
        string output;
        while ((output = (await RunAsync(command)).Output) != expected)
            Assert.True(Stopwatch.GetElapsedTime(start) < s_deadline, $"{command} still prints {output}");
    }
}
