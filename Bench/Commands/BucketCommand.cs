using System.CommandLine;

namespace Orleans.Raft.Bench;

/// <summary>Measures continuous backups with a bucket in another region.</summary>
internal static class BucketCommand
{
    public static Command Create(BenchOptions options)
    {
        Option<int> delay = BenchOptions.Count("--delay", 0, 1000, "Milliseconds for a request.", 75);
        Option<int> age = BenchOptions.Count("--age", 100, 3_000_000, "How many segments the log has.", 86_000);
        Option<int> size = BenchOptions.Count("--megabytes", 2, 2000, "The size of the store; half of it is changes.", 500);
        Option<int> rate = BenchOptions.Count("--rate", 1, 1000, "Megabytes of changes a second.", 5);
        Option<int> idle = BenchOptions.Count("--idle", 1, 3600, "For how many seconds the idle clusters' requests are counted.", 60);
        var command = new Command("bucket", "A continuous backup, a standby and a restore, with a model of S3 on loopback.")
        {
            delay, age, size, rate, idle, options.Data,
        };
        command.SetAction(async (parsed, token) =>
        {
            using var scratch = ScratchDirectory.Create(parsed.GetValue(options.Data)!, "bucket");
            Console.WriteLine(MachineFacts.Describe(scratch.Path));
            await using StrictBucket bucket = await StrictBucket.StartAsync();
            bucket.Delay = TimeSpan.FromMilliseconds(parsed.GetValue(delay));
            await new BucketBenchmark(bucket, scratch.Path, parsed.GetValue(size), token)
                .RunAsync(parsed.GetValue(age), parsed.GetValue(rate), TimeSpan.FromSeconds(parsed.GetValue(idle)));
        });
        return command;
    }
}
