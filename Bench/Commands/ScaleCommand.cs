using System.CommandLine;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Measures three silo processes whose data is larger than their memory.</summary>
internal static class ScaleCommand
{
    public static Command Create(BenchOptions options)
    {
        var steps = new Argument<ScaleStep[]>("steps")
        {
            Description = "The measurements, in this order.", Arity = ArgumentArity.OneOrMore,
        };
        Option<int> keys = BenchOptions.Count("--keys", 1, 100_000_000, "How many keys.", 20_000_000);
        Option<int> clients = BenchOptions.Count("--clients", 1, 4096, "Callers at once.", 256);
        Option<int> groups = BenchOptions.Count("--groups", 1, GroupLimits.MaxGroups, "For Idle.", 10_000);
        Option<int> bystanders = BenchOptions.Count("--bystanders", 1, 4096, "Callers during Restart and Refill.", 16);
        Option<int> valueBytes = BenchOptions.Count("--value-bytes", 4, 1 << 20, "Size of a value.", 256);
        var silo = new Option<FileInfo>("--silo") { Description = "A published Orleans.Raft.Silo.dll." };
        silo.AcceptExistingOnly();
        var command = new Command("scale", "Three silos with data larger than their memory. It stays in --data.")
        {
            steps, keys, valueBytes, clients, bystanders, groups, silo,
            options.Seconds, options.WarmUp, options.Runs, options.Data,
        };
        command.SetAction((parsed, cancellation) => RunAsync(new ScalePlan(
            Path.GetFullPath(parsed.GetValue(options.Data)!), parsed.GetValue(keys), parsed.GetValue(clients),
            TimeSpan.FromSeconds(parsed.GetValue(options.Seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(options.WarmUp)), parsed.GetValue(options.Runs))
        {
            Silo = parsed.GetValue(silo)?.FullName,
            ValueBytes = parsed.GetValue(valueBytes),
            Bystanders = parsed.GetValue(bystanders),
        }, parsed.GetValue(steps)!, parsed.GetValue(groups), cancellation));
        return command;
    }

    private static async Task RunAsync(ScalePlan plan, ScaleStep[] steps, int groups, CancellationToken cancellation)
    {
        if (!OperatingSystem.IsLinux()) throw new BenchException("This measurement needs Linux.");
        Directory.CreateDirectory(plan.Directory);
        Console.WriteLine(MachineFacts.Describe(plan.Directory));
        for (int next = 0; next < steps.Length;)
        {
            // The large store runs only during its own steps, so that it does not disturb the others.
            ScaleStep[] large = [.. steps.Skip(next).TakeWhile(step => step < ScaleStep.Hot)];
            await (large.Length > 0 ? RunLargeAsync(plan, large, cancellation)
                : steps[next] == ScaleStep.Hot ? HotKeys.RunAsync(plan, cancellation)
                : steps[next] == ScaleStep.Backup ? ScheduledBackups.BackUpAsync(plan, cancellation)
                : steps[next] == ScaleStep.Restore ? ScheduledBackups.RestoreAsync(plan, cancellation)
                : steps[next] == ScaleStep.Continuous ? ContinuousBackups.RunAsync(plan, cancellation)
                : IdleGroups.RunAsync(plan, groups, cancellation));
            next += Math.Max(1, large.Length);
        }
    }

    private static async Task RunLargeAsync(ScalePlan plan, ScaleStep[] steps, CancellationToken cancellation)
    {
        await using ScaleCluster cluster = await ScaleCluster.StartAsync(
            plan, Path.Combine(plan.Directory, $"scale-{plan.Keys}"), [], cancellation);
        var store = new LargeStore(cluster, plan, cancellation);
        foreach (ScaleStep step in steps)
        {
            await (step switch
            {
                ScaleStep.Fill => store.FillAsync(),
                ScaleStep.Restart => store.RestartAsync(),
                ScaleStep.Refill => store.RefillAsync(),
                _ => store.RandomAsync(isCold: step == ScaleStep.Cold),
            });
        }
    }
}
