using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bank;

/// <summary>Starts three silos, and stalls one of them in each round.</summary>
internal sealed class BankRun : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan ShortestBlock = TimeSpan.FromSeconds(20);

    private readonly string _directory = Directory.CreateTempSubdirectory("chaos-bank-").FullName;
    private readonly ApplicationProcesses _silos;

    public BankRun() => _silos = new(_directory, Deadline,
        _ => ProgramFiles.Command(typeof(BankRun).Assembly.Location, ["silo", _directory]))
    {
        GatewayPorts = [0, 0, 0],
    };

    /// <summary>Returns whether all rounds have passed.</summary>
    public async Task<bool> RunAsync(int rounds)
    {
        Console.WriteLine($"data and logs: {_directory}");
        for (int round = 0; round < rounds; round++)
        {
            await _silos.StartMissingAsync();
            if (await RunRoundAsync(round) is not { Length: > 0 } findings) continue;
            Console.WriteLine($"verdict: FAILED: {findings}");
            return false;
        }
        Dispose();
        Directory.Delete(_directory, recursive: true);
        Console.WriteLine("verdict: ok");
        return true;
    }

    public void Dispose() => _silos.Dispose();

    private async Task<string> RunRoundAsync(int round)
    {
        (int victim, int survivor) = (round % ApplicationProcesses.Count, (round + 1) % ApplicationProcesses.Count);
        bool blocks = round % 2 == 1 || PausedProcess.Obstacle is not null;
        await _silos.AskAsync(victim, $"work {round}");
        var stall = Stopwatch.StartNew();
        using (blocks ? null : PausedProcess.Stop(_silos[victim].Id))
        {
            if (blocks) await _silos.AskAsync(victim, $"block {round}");
            Task shortest = Task.Delay(blocks ? ShortestBlock : TimeSpan.Zero);
            await _silos.AskAsync(survivor, $"take-over {round}");
            await shortest;
            // A stopped silo reads this first when it continues.
            await _silos[victim].SendAsync($"go-on {round}");
        }
        stall.Stop();
        // Orleans ends a silo that learns of its death.
        await _silos.EndAsync(victim, kills: false);
        string[] audit = (await _silos.AskAsync(survivor, $"audit {round}")).Split('|');
        string fault = blocks ? "blocked pool" : "SIGSTOP";
        Console.WriteLine($"round {round}: {fault} for {stall.Elapsed.TotalSeconds:F0} s; {audit[0]}");
        return audit[1];
    }
}
