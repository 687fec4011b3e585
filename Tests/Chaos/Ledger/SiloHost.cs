using Orleans.Raft.Processes;

namespace Orleans.Raft.Ledger;

/// <summary>Which silos are killed.</summary>
public enum KillMode
{
    /// <summary>One silo, drawn from the seed; the others go on.</summary>
    One,

    /// <summary>All silos at once.</summary>
    All,
}

/// <summary>Three silo processes on this machine, and the <c>kv</c> tool's shell as their client.</summary>
/// <param name="silos">The cluster. The caller disposes of it.</param>
public sealed class SiloHost(SiloCluster silos, KillMode mode) : ILedgerHost
{
    private ShellProcess? _shell;

    public KillReach Reach => mode == KillMode.All ? KillReach.Store : KillReach.Part;

    public async Task<ShellProcess> StartAsync()
    {
        bool isFirst = silos.IsNew;
        silos.StartMissing();
        // Writes can go on while one silo restarts. If all were down, writes must wait until they are ready.
        if (isFirst || mode == KillMode.All) await silos.ReadyAsync();
        if (_shell is not { IsRunning: true })
            _shell = ShellProcess.Start(ProgramFiles.Find("Client"), ["--gateways", silos.Gateways]);
        return _shell;
    }

    public async Task KillAsync(LedgerBook book)
    {
        await silos.ReadyAsync();
        if (mode == KillMode.One) silos.Kill(book.Draw(0, SiloCluster.Count - 1));
        else for (int silo = 0; silo < SiloCluster.Count; silo++) silos.Kill(silo);
    }

    public ValueTask DisposeAsync()
    {
        _shell?.Dispose();
        return ValueTask.CompletedTask;
    }
}
