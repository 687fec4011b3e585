using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>Kills silos, restarts each in turn, and pauses one. Between two faults, the calls must move on.</summary>
/// <param name="countCalls">How many calls have been acknowledged.</param>
internal sealed class SiloFaults(Silos silos, Func<int> countCalls)
{
    private const int CallsBetweenFaults = 1000;

    /// <summary>Longer than Orleans takes to declare a silent silo dead.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(14);

    /// <returns>The problem; null if there was none.</returns>
    public async Task<string?> MakeAsync(int kills)
    {
        for (int fault = 0; fault < kills + Silos.Count; fault++)
        {
            if (await WaitForProgressAsync() is { } problem) return problem;
            int silo = fault % Silos.Count;
            await silos.EndAsync(silo, kills: fault < kills);
            await silos.StartMissingAsync();
            Console.WriteLine($"{(fault < kills ? "killed" : "stopped")} silo {silo}, and started it again");
        }
        foreach (TimeSpan pause in (TimeSpan[])[TimeSpan.FromSeconds(3), LongPause])
        {
            if (await WaitForProgressAsync() is { } problem) return problem;
            using (PausedProcess.Stop(silos.ProcessIdOf(0))) await Task.Delay(pause);
            Console.WriteLine($"paused silo 0 for {pause.TotalSeconds} s");
        }
        return await WaitForProgressAsync();
    }

    private Task<string?> WaitForProgressAsync()
    {
        int wanted = countCalls() + CallsBetweenFaults;
        return Checks.UntilFineAsync(() => Task.FromResult(countCalls() < wanted ? "the calls do not move on" : null));
    }
}
