using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bank;

/// <summary>Starts three silos, and stalls one of them in each round.</summary>
internal sealed class BankRun : IDisposable
{
    private const int SiloCount = 3;

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan ShortestBlock = TimeSpan.FromSeconds(20);

    private readonly string _directory = Directory.CreateTempSubdirectory("chaos-bank-").FullName;
    private readonly int[] _seedPorts = [.. Enumerable.Range(0, SiloCount).Select(_ => Ports.FreePort())];
    private readonly ShellProcess?[] _silos = new ShellProcess?[SiloCount];

    /// <summary>Returns whether all rounds have passed.</summary>
    public async Task<bool> RunAsync(int rounds)
    {
        Console.WriteLine($"data and logs: {_directory}");
        for (int round = 0; round < rounds; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, SiloCount).Where(silo => _silos[silo] is null).Select(StartAsync));
            if (await RunRoundAsync(round) is not { Length: > 0 } findings) continue;
            Console.WriteLine($"verdict: FAILED: {findings}");
            return false;
        }
        Dispose();
        Directory.Delete(_directory, recursive: true);
        Console.WriteLine("verdict: ok");
        return true;
    }

    public void Dispose()
    {
        foreach (ShellProcess? silo in _silos) silo?.Dispose();
    }

    private static async Task<string> AskAsync(ShellProcess silo, string command)
    {
        await silo.SendAsync(command);
        return await silo.ReadLineAsync(Deadline)
            ?? throw new InvalidOperationException($"The silo ended during '{command}': {silo.Errors}");
    }

    private async Task<string> RunRoundAsync(int round)
    {
        (ShellProcess victim, ShellProcess survivor) = (_silos[round % SiloCount]!, _silos[(round + 1) % SiloCount]!);
        bool blocks = round % 2 == 1 || PausedProcess.Obstacle is not null;
        await AskAsync(victim, $"work {round}");
        var stall = Stopwatch.StartNew();
        using (blocks ? null : PausedProcess.Stop(victim.Id))
        {
            if (blocks) await AskAsync(victim, $"block {round}");
            Task shortest = Task.Delay(blocks ? ShortestBlock : TimeSpan.Zero);
            await AskAsync(survivor, $"take-over {round}");
            await shortest;
            // A stopped silo reads this first when it continues.
            await victim.SendAsync($"go-on {round}");
        }
        stall.Stop();
        // Orleans ends a silo that learns of its death.
        while (await victim.ReadLineAsync(Deadline) is not null) continue;
        victim.Dispose();
        _silos[round % SiloCount] = null;
        string[] audit = (await AskAsync(survivor, $"audit {round}")).Split('|');
        string fault = blocks ? "blocked pool" : "SIGSTOP";
        Console.WriteLine($"round {round}: {fault} for {stall.Elapsed.TotalSeconds:F0} s; {audit[0]}");
        return audit[1];
    }

    private async Task StartAsync(int silo)
    {
        ProcessStartInfo start = ProgramFiles.Command(typeof(BankRun).Assembly.Location, ["silo", _directory]);
        start.WorkingDirectory = _directory;
        start.Environment["OrleansRaft__Name"] = $"silo-{silo}";
        start.Environment["OrleansRaft__DataDirectory"] = Path.Combine(_directory, $"silo-{silo}");
        start.Environment["OrleansRaft__Seeds"] = string.Join(',', _seedPorts.Select(port => $"127.0.0.1:{port}"));
        start.Environment["OrleansRaft__SeedPort"] = $"{_seedPorts[silo]}";
        start.Environment["OrleansRaft__SiloPort"] = $"{Ports.FreePort()}";
        start.Environment["OrleansRaft__GatewayPort"] = "0";
        ShellProcess process = _silos[silo] = ShellProcess.Start(start, Path.Combine(_directory, $"silo-{silo}.log"));
        await AskAsync(process, "start 0");
    }
}
