using System.CommandLine;
using Orleans.Raft.Chaos;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Hosts;

/// <summary>Runs a <see cref="GatewayTrial"/> for each fault.</summary>
internal static class GatewaysCommand
{
    /// <summary>Longer than the longest bound, so that a client which is never served breaks it.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(25);

    /// <param name="execute">Runs the work, and turns interrupts and obstacles into exit codes.</param>
    public static Command Create(Func<Func<CancellationToken, Task<bool>>, Task<int>> execute)
    {
        Option<string[]> faults =
            StrictCommandLine.List("--faults", $"Kinds, comma-separated: {string.Join(", ", GatewayTrial.Faults)} (default: all).");
        var command = new Command("gateways", "Lets a gateway fail, and measures how long each kind of client is without service.") { faults };
        command.SetAction((parsed, _) => execute(async interrupt => !(await RunAsync(
            parsed.GetValue(faults) is { Length: > 0 } given ? given : GatewayTrial.Faults, Console.WriteLine, interrupt)).Any(report => report.IsLate)));
        return command;
    }

    /// <exception cref="ChaosException">A check has failed. The logs are kept then.</exception>
    public static async Task<List<GatewayReport>> RunAsync(string[] faults, Action<string> say, CancellationToken cancellation)
    {
        if (faults.Except(GatewayTrial.Faults).FirstOrDefault() is { } unknown)
            throw new ArgumentException($"There is no fault '{unknown}'; there are {string.Join(", ", GatewayTrial.Faults)}.");
        DirectoryInfo directory = Directory.CreateTempSubdirectory("gateways-");
        say($"The logs are in {directory.FullName} until the run has passed.");
        List<GatewayReport> reports = [];
        foreach (string fault in faults.Distinct())
        {
            using var trial = new GatewayTrial(fault, Duration, Path.Combine(directory.FullName, fault), say);
            GatewayReport[] times = await trial.RunAsync(cancellation);
            foreach (GatewayReport time in times) say(time.ToString());
            reports.AddRange(times);
        }
        if (!reports.Exists(report => report.IsLate)) directory.Delete(recursive: true);
        return reports;
    }
}
