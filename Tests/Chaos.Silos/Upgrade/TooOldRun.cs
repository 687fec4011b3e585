using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Xunit;

namespace Orleans.Raft.Upgrade;

/// <summary>Mixes this build with a release that is too old for a rolling upgrade, and follows the messages.</summary>
internal sealed class TooOldRun(ReleasedPrograms old, string directory) : IDisposable
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(3);
    private static readonly int[] s_all = [0, 1, 2];
    private static readonly string s_floor = FeatureLevel.Of(FeatureLevel.Floor).Program;

    private readonly ReleasedPrograms _current = new(ProgramFiles.Find("Silo"), ProgramFiles.Find("Client"));
    private readonly SiloCluster _silos = new(directory);
    private int _appends;

    public async Task RunAsync()
    {
        await StartAsync(old, s_all);
        await RequireDataAsync(old, formats: old.Version);
        await RequireNewSiloWaitsAsync();

        Console.WriteLine("  all silos stop, and start with this build");
        await Task.WhenAll(s_all.Select(_silos.TerminateAsync));
        await StartAsync(_current, s_all);
        await RequireDataAsync(_current, formats: s_floor);
        Assert.Contains("too old for the cluster", await AskAsync(old, "upgrade finish"), StringComparison.Ordinal);
        await RequireOldSiloRefusedAsync();
    }

    public void Dispose() => _silos.Dispose();

    /// <summary>A mistaken rolling upgrade changes no format, so its silo can go back.</summary>
    private async Task RequireNewSiloWaitsAsync()
    {
        string message = await RestartUntilLoggedAsync(_current, $"it needs the formats of {s_floor}");
        Assert.Contains("silo-2, silo-3", message, StringComparison.Ordinal);
        Assert.Contains("'kv upgrade finish'", message, StringComparison.Ordinal);
        await RequireDataAsync(old, formats: old.Version);
        Assert.False(_silos.Ready(0).IsCompletedSuccessfully, "The new silo is ready beside silos that are too old.");
        await ReplaceAsync(old);
        await RequireDataAsync(old, formats: old.Version);
    }

    private async Task RequireOldSiloRefusedAsync()
    {
        string message = await RestartUntilLoggedAsync(old, "older than the cluster's formats");
        Assert.Contains("Start it with the version that the other silos run", message, StringComparison.Ordinal);
        await Wait.UntilAsync("the old silo has ended", () => Task.FromResult(!_silos.IsRunning(0)));
        await RequireDataAsync(_current, formats: s_floor);
        await ReplaceAsync(_current);
        await RequireDataAsync(_current, formats: s_floor);
    }

    /// <summary>Restarts the first silo with a program, and waits until any silo has logged a line with a text.
    /// </summary>
    private async Task<string> RestartUntilLoggedAsync(ReleasedPrograms programs, string text)
    {
        Assert.Equal(0, await _silos.TerminateAsync(0));
        Assert.Null(FindLine());
        _silos.UseProgram(0, programs.Silo);
        _silos.StartMissing();
        await Wait.UntilAsync($"a silo logs '{text}'", () => Task.FromResult(FindLine() is not null));
        Console.WriteLine($"  after a start of {programs.Version}: {FindLine()}");
        return FindLine()!;

        string? FindLine() => Directory.GetFiles(directory, "*.log").SelectMany(File.ReadLines)
            .FirstOrDefault(line => line.Contains(text, StringComparison.Ordinal));
    }

    /// <summary>Replaces the first silo, whether it still runs or not, and waits until it has caught up.</summary>
    private async Task ReplaceAsync(ReleasedPrograms programs)
    {
        _silos.Kill(0);
        await StartAsync(programs, [0]);
        Assert.DoesNotContain("ERR", await AskAsync(programs, "wait --timeout 150"), StringComparison.Ordinal);
    }

    private Task StartAsync(ReleasedPrograms programs, int[] silos)
    {
        foreach (int silo in silos) _silos.UseProgram(silo, programs.Silo);
        _silos.StartMissing();
        return _silos.ReadyAsync();
    }

    /// <summary>Requires that the cluster takes a write, and has all earlier ones.</summary>
    private async Task RequireDataAsync(ReleasedPrograms client, string formats)
    {
        Assert.Equal("OK", await AskAsync(client, "append appended x"));
        Assert.Equal(new string('x', ++_appends), await AskAsync(client, "get appended"));
        Assert.EndsWith($"formats {formats}", await AskAsync(client, "status --formats"), StringComparison.Ordinal);
    }

    /// <summary>Runs a command through the gateways of the other two silos, and returns all that it prints.</summary>
    private async Task<string> AskAsync(ReleasedPrograms client, string command)
    {
        string gateways = string.Join(',', _silos.Gateways.Split(',')[1..]);
        using var kv = ShellProcess.Start(client.Kv, ["--gateways", gateways, .. command.Split(' ')]);
        List<string> lines = [];
        while (await kv.ReadLineAsync(s_deadline) is { } line) lines.Add(line);
        kv.Kill();
        return string.Join('\n', lines.Append(kv.Errors).Where(text => text != ""));
    }
}
