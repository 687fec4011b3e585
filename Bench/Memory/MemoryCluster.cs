using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Bench;

/// <summary>Processes of <see cref="MemorySilo"/>, each with the heap limit of a 1 GiB container.</summary>
internal sealed class MemoryCluster : IDisposable
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(5);

    private readonly ScratchDirectory _data;

    public MemoryCluster(string parentDirectory, int size, bool backsUp)
    {
        if (!OperatingSystem.IsLinux()) throw new BenchException("This measurement needs Linux.");
        _data = ScratchDirectory.Create(parentDirectory, "memory");
        if (backsUp) Directory.CreateDirectory(BackupFolder);
        Silos = new ApplicationProcesses(_data.Path, s_deadline, _ =>
        {
            ProcessStartInfo start = ChildProcess.Self(MemorySilo.StepName, "{}");
            start.Environment.TryAdd("DOTNET_GCHeapHardLimit", $"{768 << 20:X}");
            start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
            if (backsUp) start.Environment["OrleansRaft__Backup__To"] = BackupFolder;
            return start;
        })
        {
            Size = size,
        };
    }

    public ApplicationProcesses Silos { get; }

    /// <summary>The size of all backups, including one that is being written.</summary>
    public long BackupBytes => new DirectoryInfo(BackupFolder)
        .EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);

    private string BackupFolder => Path.GetFullPath(Path.Combine(_data.Path, "backups"));

    /// <summary>The most resident memory of each silo since the last call, in MiB.</summary>
    public long[] TakePeaks()
    {
        long[] peaks = [.. Silos.Running.Select(silo => ProcessUse.Of(silo.Id).PeakBytes >> 20)];
        foreach (ShellProcess silo in Silos.Running) ProcessUse.ResetPeak(silo.Id);
        return peaks;
    }

    /// <param name="timeout">The deadline of calls; null for the default.</param>
    public Task<SiloClient> ConnectAsync(TimeSpan? timeout, CancellationToken token) => SiloClient.ConnectAsync(
        string.Join(',', Silos.GatewayPorts.Take(Silos.Size).Select(port => $"127.0.0.1:{port}")), timeout, token);

    /// <exception cref="IOException">A silo has ended.</exception>
    public Task<long[]> AskAllAsync(MemoryOrder order, CancellationToken token) =>
        Task.WhenAll(Enumerable.Range(0, Silos.Size).Select(async silo =>
            long.Parse(await Silos.AskAsync(silo, $"{order}", token), CultureInfo.InvariantCulture)));

    public void Dispose()
    {
        Silos.Dispose();
        _data.Dispose();
    }
}
