using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures indexed writes, finds, listing and moving in.</summary>
internal static class StatesCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> states = BenchOptions.Count("--keys", 1, 100_000_000, "States to index, list and move.", 1_000_000);
        Option<int> seconds = BenchOptions.Count("--seconds", 1, 600, "How long each run of writes takes.", 3);
        Option<int> runs = BenchOptions.Count("--runs", 1, 1000, "Rounds of writes; medians are printed.", 5);
        var command = new Command("states", "Indexes, listing and moving in, on three silos. Silos and a PostgreSQL "
            + "server are started for it, and removed afterwards.") { states, seconds, runs, options.Data };
        command.SetAction(async (parsed, cancellation) =>
        {
            (string data, int count) = (parsed.GetValue(options.Data)!, parsed.GetValue(states));
            await using var cluster = new ApplicationCluster(data) { HasIndex = true };
            await cluster.StartAsync(TimeSpan.FromDays(1), cancellation);
            Console.WriteLine($"{MachineFacts.Describe(data)}; {count:N0} states of 200 bytes");
            var load = cluster.Grains.GetGrain<IStatesLoadGrain>(0);
            // Indexes answer only once the move has finished.
            Console.WriteLine(
                $"moving in, with the comparison: {await load.MoveIn(count).WaitAsync(cancellation):N0}/s");
            Console.WriteLine($"new indexed states: {await load.Fill(count).WaitAsync(cancellation):N0}/s");
            List<double?>[] rates = [[], []];
            for (int turn = 0; turn < 2 * parsed.GetValue(runs); turn++)
                rates[turn % 2].Add(await load.Write(turn % 2 == 0, TimeSpan.FromSeconds(parsed.GetValue(seconds))));
            (Samples indexed, Samples plain) = (Samples.Of(rates[0]), Samples.Of(rates[1]));
            Console.WriteLine($"writes that change an indexed value: {indexed.ToString("N0")}/s; plain ones: "
                + $"{plain.ToString("N0")}/s; ratio {indexed.DividedBy(plain).ToString("0.00")}");
            (double find, double read) = await load.Find(count).WaitAsync(cancellation);
            Console.WriteLine(
                $"one caller, p50: find {find:0.00} ms, read by id {read:0.00} ms, ratio {find / read:0.0}");
            Console.WriteLine($"listing: {await load.List().WaitAsync(cancellation):N0}/s");
        });
        return command;
    }
}
