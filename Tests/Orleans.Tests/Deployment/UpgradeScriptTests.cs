using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests when deploy/upgrade goes on and when it stops. Tests/upgrade runs it against real silos.</summary>
public sealed class UpgradeScriptTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("upgrade-script-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("true", "", "wait a wait wait b wait wait c wait wait", "")]
    [InlineData("true", "--dry-run", "wait wait wait wait", "")]
    [InlineData("echo ERR NotWhole: c is down; false", "", "wait", "c is down\nFinished: none. Not touched: a b c.")]
    [InlineData("! grep -qx b steps", "", "wait a wait wait b wait", "Finished: a. Not touched: c.\nLook at b")]
    [InlineData("touch a.broken", "", "wait a", "the restart of a failed with exit code 1")]
    [InlineData("echo ERR SiloNeeded: g1; [[ $* != *--without* ]]", "", "wait", "--allow-pause")]
    [InlineData("[[ $* != *--without* ]]", "--allow-pause", "wait a wait wait b wait wait c wait wait", "")]
    [InlineData("true", "--back", "stat", "uses the new formats")]
    [InlineData("echo ERR Unavailable; false", "--back", "stat", "formats are unknown")]
    public async Task Silos_are_restarted_in_turn_until_the_first_problem(
        string kv, string options, string steps, string problem)
    {
        (int code, string taken, string errors) = await RunAsync(kv, options);
        Assert.Equal((problem == "" ? 0 : 1, steps), (code, taken));
        Assert.Contains(problem, errors);
    }

    [Theory]
    [InlineData("--timeout soon")]
    [InlineData("--timeout")]
    [InlineData("--restart true")]
    [InlineData("--fast")]
    [InlineData("a")]
    [InlineData("d,e")]
    public async Task Wrong_arguments_touch_nothing(string options)
    {
        (int code, string taken, string errors) = await RunAsync("true", options);
        Assert.Equal((2, ""), (code, taken));
        Assert.StartsWith("ERR BadOption: ", errors);
    }

    /// <param name="kv">Shell code that answers in place of the kv tool.</param>
    private async Task<(int Code, string Steps, string Errors)> RunAsync(string kv, string options)
    {
        string steps = Path.Combine(_directory, "steps");
        await File.WriteAllTextAsync(steps, "");
        using var script = ProgramProcess.Start(new ProcessStartInfo($"{ProgramFiles.Repository}/deploy/upgrade",
        [
            "--kv", $"answer() {{ echo $1 >>steps; {kv}; }}; answer", "--settle", "0",
            "--restart", "echo {} >>steps; test ! -e {}.broken", "a", "b", "c",
            .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries),
        ]) { WorkingDirectory = _directory });
        (int code, _, string errors) = await script.EndAsync();
        return (code, string.Join(' ', await File.ReadAllLinesAsync(steps)), errors);
    }
}
