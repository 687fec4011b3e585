using System.Diagnostics;
using System.Globalization;
using System.Runtime;
using System.Text.Json;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>The memory and time that an embedded cluster needs for many keys.</summary>
/// <param name="FillSeconds">The time to write all keys durably.</param>
/// <param name="ResidentBytes">The resident memory of all nodes after writing and a full garbage collection.</param>
/// <param name="PeakBytes">The highest resident memory while writing.</param>
/// <param name="RestartSeconds">The time from the start of a new process until every group has answered a linearizable
/// read.</param>
/// <param name="ResidentAfterRestartBytes">The resident memory after the restart and a full garbage collection.</param>
internal sealed record MemoryResult(
    double FillSeconds, long ResidentBytes, long PeakBytes, double RestartSeconds, long ResidentAfterRestartBytes);

/// <summary>Fills a cluster in one process and restarts it in another, so that the restart starts without the memory
/// and the compiled code of the first process.</summary>
internal static class MemoryBenchmark
{
    private const int KeyBytes = 16;
    private const int ValueBytes = 256;

    /// <summary>The hidden command that the child processes run.</summary>
    public const string StepCommand = "memory-step";

    public const string FillStep = "fill";

    public const string ServeStep = "serve";

    private static readonly TimeSpan s_stepTimeout = TimeSpan.FromHours(1);

    /// <summary>The figures that a child process prints.</summary>
    private sealed record StepReport(double Seconds, long ResidentBytes, long PeakBytes);

    /// <exception cref="BenchException">A step failed.</exception>
    public static async Task<MemoryResult> RunAsync(string parentDirectory, int keys,
        CancellationToken cancellationToken, StoreEngine? engine = null)
    {
        using ScratchDirectory directory = ScratchDirectory.Create(parentDirectory, "memory");
        (StepReport filled, _) = await RunStepAsync(FillStep, directory.Path, keys, engine, cancellationToken);
        (StepReport served, TimeSpan serving) =
            await RunStepAsync(ServeStep, directory.Path, keys, engine, cancellationToken);
        return new MemoryResult(
            filled.Seconds, filled.ResidentBytes, filled.PeakBytes, serving.TotalSeconds, served.ResidentBytes);
    }

    /// <summary>Runs in a child process: writes the keys and reports the result.</summary>
    public static async Task FillAsync(
        string directory, int keys, StoreEngine? engine, CancellationToken cancellationToken)
    {
        // Equal values would compress to nothing on the disk.
        const int Values = 1 << 14;
        byte[] values = new byte[Values * ValueBytes];
        new Random(1).NextBytes(values);
        await using EmbeddedCluster cluster =
            await EmbeddedLoad.StartClusterAsync(directory, cancellationToken, engine: engine);
        long began = Stopwatch.GetTimestamp();
        await EmbeddedLoad.FillAsync(cluster.Client, keys, Key,
            number => values.AsMemory(number % Values * ValueBytes, ValueBytes), cancellationToken);
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        long peak = MachineFacts.StatusBytes("VmHWM") ?? Environment.WorkingSet;
        Report(new StepReport(seconds, ResidentAfterCollection(), peak));
    }

    /// <summary>Runs in a child process: starts the cluster that <see cref="FillAsync"/> has written, and prints a line
    /// as soon as every group answers.</summary>
    public static async Task ServeAsync(string directory, int keys, CancellationToken cancellationToken)
    {
        long began = Stopwatch.GetTimestamp();
        await using EmbeddedCluster cluster = await EmbeddedLoad.StartClusterAsync(directory, cancellationToken);
        // Consecutive numbers have consecutive first bytes, so these keys are spread over all groups. The last one was
        // also written last.
        for (int number = Math.Max(0, keys - 100); number < keys; number++)
        {
            ReadOnlyMemory<byte>? value =
                await cluster.Client.GetAsync(Key(number), cancellationToken: cancellationToken);
            if (value?.Length != ValueBytes) throw new BenchException($"Key {number} has "
                + $"{value?.Length.ToString() ?? "no"} bytes after the restart.");
        }
        Console.WriteLine("serving");
        Report(new StepReport(Stopwatch.GetElapsedTime(began).TotalSeconds, ResidentAfterCollection(), PeakBytes: 0));
    }

    private static async Task<(StepReport Report, TimeSpan FirstLineAfter)> RunStepAsync(
        string step, string directory, int keys, StoreEngine? engine, CancellationToken cancellationToken)
    {
        ProcessStartInfo info = ChildProcess.Self(
            StepCommand, step, "--data", directory, "--keys", keys.ToString(CultureInfo.InvariantCulture));
        if (engine is not null) info.ArgumentList.Add($"--engine={engine}");
        ChildResult child = await ChildProcess.RunAsync(info, "", s_stepTimeout, cancellationToken);
        StepReport report = child.Lines is [.., var last] && JsonSerializer.Deserialize<StepReport>(last) is { } read
            ? read
            : throw new BenchException($"The child process for step {step} printed no result.");
        return (report, child.FirstLineAfter!.Value);
    }

    private static void Report(StepReport report) => Console.WriteLine(JsonSerializer.Serialize(report));

    private static long ResidentAfterCollection()
    {
        GCSettings.LargeObjectHeapCompactionMode = GCLargeObjectHeapCompactionMode.CompactOnce;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return MachineFacts.StatusBytes("VmRSS") ?? Environment.WorkingSet;
    }

    private static byte[] Key(int number)
    {
        const int FirstPrintable = 0x21;
        const int PrintableCount = 0x7e - FirstPrintable + 1;
        byte[] key = new byte[KeyBytes];
        key[0] = (byte)(FirstPrintable + (number % PrintableCount));
        number.TryFormat(key.AsSpan(1), out _, "D15", CultureInfo.InvariantCulture);
        return key;
    }
}
