using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests when deploy/upgrade continues and when it stops. Tests/upgrade runs it against real silos.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class UpgradeScriptTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("upgrade-script-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("true", "", "wait a wait wait b wait wait c wait", "")]
    [InlineData("true", "--dry-run", "wait wait wait", "")]
    [InlineData("echo ERR NotWhole: c is down; false", "", "wait", "c is down\nFinished: none. Not touched: a b c.")]
    [InlineData("! grep -qx b steps", "", "wait a wait wait b wait", "Finished: a. Not touched: c.\nLook at b")]
    [InlineData("touch a.broken", "", "wait a", "the restart of a failed with exit code 1")]
    [InlineData("echo ERR SiloNeeded: g1; [[ $* != *--without* ]]", "", "wait", "--allow-pause")]
    [InlineData("[[ $* != *--without* ]]", "--allow-pause", "wait a wait wait b wait wait c wait", "")]
    [InlineData("echo ERR Unavailable; [ $1 = wait ]", "--back --version 0.8.0", "wait status", "formats are unknown")]
    [InlineData("echo formats 0.10.0", "--back --version 0.8.0", "wait status", "uses the new formats of 0.10.0")]
    [InlineData("echo formats 0.8.0", "--back --version 0.8.0 --from c", "wait status c wait status", "")]
    [InlineData("echo ERR Start; [ $(wc -l <steps) != 3 ]", "--from c", "wait c wait wait", "")]
    [InlineData("echo node a state=up", "--version 0.8.0", "wait a wait status", "a reports no version")]
    [InlineData("echo node s up silo=c; echo health s version=2", "--version 3 --from c",
        "wait c wait status", "c runs version 2")]
    [InlineData("echo node c up; echo health c version=2", "--version 2 --from c", "wait c wait status", "")]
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
    [InlineData("--back")]
    [InlineData("--from d")]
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
