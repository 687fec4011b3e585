using System.Diagnostics;

namespace Orleans.Raft.Processes;

/// <summary>
/// Three silos of an application, each in a process of its own. The environment gives a silo its name, directory, seeds
/// and ports. It prints <see cref="Ready"/> once it has started, and must exit when its standard input ends.
/// </summary>
/// <param name="folder">Receives each silo's data, and the log of its standard error.</param>
/// <param name="deadline">How long a silo may take to print a line.</param>
/// <param name="commandOf">The command that runs the silo with this number, from 0.</param>
public sealed class ApplicationProcesses(string folder, TimeSpan deadline, Func<int, ProcessStartInfo> commandOf)
    : IDisposable
{
    public const int Count = 3;
    public const string Ready = "ready";

    private readonly ShellProcess?[] _silos = new ShellProcess?[Count];

    public IReadOnlyList<int> SiloPorts { get; } = FreePorts();

    public IReadOnlyList<int> SeedPorts { get; } = FreePorts();

    /// <summary>0 for a silo that takes no clients.</summary>
    public IReadOnlyList<int> GatewayPorts { get; init; } = FreePorts();

    /// <summary>How many of the three silos the cluster has.</summary>
    public int Size { get; init; } = Count;

    public string Seeds => string.Join(',', SeedPorts.Take(Size).Select(port => $"127.0.0.1:{port}"));

    /// <summary>What the running silos have used.</summary>
    public TimeSpan ProcessorTime => TimeSpan.FromTicks(Running.Sum(silo => silo.ProcessorTime.Ticks));

    public IEnumerable<ShellProcess> Running => _silos.OfType<ShellProcess>();

    public ShellProcess this[int silo] => _silos[silo] ?? throw new InvalidOperationException($"silo-{silo} is down.");

    /// <summary>Starts the silos that do not run, each with its old data, and waits until they are ready.</summary>
    public Task StartMissingAsync(CancellationToken cancellation = default) => Task.WhenAll(
        Enumerable.Range(0, Size).Where(silo => _silos[silo] is null).Select(silo => StartAsync(silo, cancellation)));

    /// <summary>Sends a line, and returns the line with which the silo answers.</summary>
    /// <exception cref="IOException">The silo has ended.</exception>
    public async Task<string> AskAsync(int silo, string command, CancellationToken cancellation = default)
    {
        await this[silo].SendAsync(command);
        return await this[silo].ReadLineAsync(deadline, cancellation) ?? throw Fail(silo, $"ended during '{command}'");
    }

    /// <summary>Waits until a silo has ended, so that <see cref="StartMissingAsync"/> starts it again.</summary>
    /// <param name="kills">False for a silo that will end by itself.</param>
    public async Task EndAsync(int silo, bool kills)
    {
        using ShellProcess process = this[silo];
        _silos[silo] = null;
        if (kills) process.Kill();
        while (await process.ReadLineAsync(deadline) is not null) continue;
    }

    public void Dispose()
    {
        foreach (ShellProcess silo in Running) silo.Dispose();
    }

    private static int[] FreePorts() => [.. Enumerable.Range(0, Count).Select(_ => Ports.FreePort())];

    private async Task StartAsync(int silo, CancellationToken cancellation)
    {
        ProcessStartInfo start = commandOf(silo);
        start.WorkingDirectory = folder;
        start.Environment["OrleansRaft__Name"] = $"silo-{silo}";
        start.Environment["OrleansRaft__DataDirectory"] = Path.GetFullPath(Path.Combine(folder, $"silo-{silo}"));
        start.Environment["OrleansRaft__Seeds"] = Seeds;
        start.Environment["OrleansRaft__SeedPort"] = $"{SeedPorts[silo]}";
        start.Environment["OrleansRaft__SiloPort"] = $"{SiloPorts[silo]}";
        start.Environment["OrleansRaft__GatewayPort"] = $"{GatewayPorts[silo]}";
        ShellProcess process = _silos[silo] = ShellProcess.Start(start, Path.Combine(folder, $"silo-{silo}.log"));
        if (await process.ReadLineAsync(deadline, cancellation) != Ready) throw Fail(silo, "did not start");
    }

    private IOException Fail(int silo, string what)
    {
        // This also waits for the last lines of its errors.
        this[silo].Kill();
        return new IOException($"silo-{silo} {what}: {this[silo].Errors}");
    }
}
