using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Chaos;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Starts three silos with seeds and a client of each kind, and lets the silo fail that leads the first group. It
/// measures how long each client is without service. All clients' answers together must be linearizable.
/// </summary>
internal sealed class GatewayTrial(string fault, TimeSpan duration, string directory, Action<string> say) : IDisposable
{
    /// <summary>The cuts of <see cref="CutKind"/>, and a cut between the silo and the clients alone.</summary>
    public static readonly string[] Faults = ["kill", "hang", "alone", "peers", "deaf", "mute", "clients"];

    private const int Silos = 3, ClientHost = Silos + 1;
    private const string Table = "cuts", WatchedKey = "!watched";

    private static readonly string[] Keys = ["!key", "@key", "Zkey", "qkey"];
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The clients find their gateways meanwhile.</summary>
    private static readonly TimeSpan LeadIn = TimeSpan.FromSeconds(5);

    private readonly HostNetwork _network = HostNetwork.Create(ClientHost, TimeSpan.Zero, say);
    private readonly StoreLink[] _links = [.. Enum.GetValues<Caller>().Select(_ => new StoreLink(CallerProbes.Clients + 1))];
    private readonly History _history = new();
    private readonly List<int> _acknowledged = [];
    private SiloCluster? _silos;

    private StoreLink StoreLink => _links[(int)Caller.Store];

    /// <exception cref="ChaosException">A check has failed. The times are not judged here.</exception>
    public async Task<GatewayReport[]> RunAsync(CancellationToken cancellation)
    {
        await StartAsync(cancellation);
        CallerProbes[] probes = [.. _links.Select((link, i) => new CallerProbes((Caller)i, link, _history, Keys))];
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task running = Task.WhenAll([WriteWatchedKeyAsync(stop.Token), .. probes.Select(probe => probe.RunAsync(WatchedKey, stop.Token))]);
        long start, end;
        try
        {
            await UntilAsync("not every caller is served before the fault",
                () => Task.FromResult(running.IsCompleted || probes.All(probe => probe.AreAllServed)), cancellation);
            await Task.Delay(LeadIn, cancellation);
            string leader = await FindLeaderAsync(cancellation);
            say($"{fault}: {leader}");
            using IDisposable? paused = Break(Enumerable.Range(0, Silos).Single(silo => SiloCluster.NameOf(silo) == leader));
            start = Stopwatch.GetTimestamp();
            await Task.Delay(duration, cancellation);
            end = Stopwatch.GetTimestamp();
        }
        finally
        {
            await stop.CancelAsync();
            foreach (StoreLink link in _links) link.CutOff("The trial has ended.");
            await running;
        }
        say($"{fault}: {CutTrial.Judge(_history, Path.Combine(directory, "history.html"))}");
        foreach (CallerProbes probe in probes) probe.CheckWatches(_acknowledged);
        return [.. probes.Select(probe => probe.Report(fault, start, end))];
    }

    public void Dispose()
    {
        foreach (StoreLink link in _links) link.Dispose();
        _silos?.Dispose();
        _network.Dispose();
    }

    private static Task UntilAsync(string failure, Func<Task<bool>> holdsAsync, CancellationToken cancellation) =>
        Wait.UntilSolvedAsync(async () => await holdsAsync() ? null : failure, cancellation: cancellation);

    /// <summary>On a busy machine, a status can lack the leader's silo.</summary>
    private async Task<string> FindLeaderAsync(CancellationToken cancellation)
    {
        string? leader = null;
        await UntilAsync("the first group has no leader", async () => (leader = (await StoreLink.ReplicasAsync())
            .FirstOrDefault(replica => replica is { Group: "g1", Leads: true })?.Node) is not null, cancellation);
        return leader!;
    }

    private async Task StartAsync(CancellationToken cancellation)
    {
        SiloSeat[] seats = [.. Enumerable.Range(1, Silos).Select(host =>
            new SiloSeat(HostNetwork.AddressOf(host, isIPv6: false), 11111, 30000, _network.Entrance(host)))];
        _silos = new SiloCluster(Directory.CreateDirectory(directory).FullName, seats, Silos, "--split-at", CutTrial.SplitAt,
            "--seeds", string.Join(',', Enumerable.Range(1, Silos).Select(host => HostNetwork.AddressOf(host, isIPv6: false))));
        // Two kinds of clients lack the library, and so cannot use a token.
        _silos.Variables["OrleansRaft__Secret"] = "none";
        _silos.StartMissing();
        await _silos.ReadyAsync(cancellation);
        foreach (Caller caller in Enum.GetValues<Caller>())
        {
            string[] arguments = ["--gateways", _silos.Gateways, "--clients", $"{CallerProbes.Clients + 1}", "--caller", $"{caller}"];
            await _links[(int)caller].StartAsync(() => StoreProcess.StartAsync(
                ProgramFiles.Command(ProgramFiles.Find("Chaos.Silos"), arguments, _network.Entrance(ClientHost)),
                Path.Combine(directory, $"{caller}.log"), cancellation));
        }
    }

    /// <returns>Ends a hang; null for the other faults.</returns>
    private PausedProcess? Break(int silo)
    {
        string[] inside = [HostNetwork.PortOf(silo + 1)], clients = [HostNetwork.PortOf(ClientHost)];
        string[] others = [.. Enumerable.Range(1, Silos).Select(HostNetwork.PortOf).Except(inside)];
        if (fault == "hang") return _silos!.Stop(silo);
        if (fault == "kill") _silos!.Kill(silo);
        else if (fault == "clients") _network.Apply(new CutRules(Table).Cut(inside, clients).Cut(clients, inside));
        else _network.Apply(CutKind.Of(Silos).Single(kind => kind.Name == fault).Rules(Table, inside, others, clients));
        return null;
    }

    private async Task WriteWatchedKeyAsync(CancellationToken stop)
    {
        for (int value = 1; !stop.IsCancellationRequested; value++)
        {
            try
            {
                await StoreLink.StoreOf(CallerProbes.Clients).PutAsync(
                    Linearizability.Operation.Bytes(WatchedKey), Linearizability.Operation.Bytes(value.ToString(CultureInfo.InvariantCulture)),
                    cancellationToken: CancellationToken.None);
                _acknowledged.Add(value);
            }
            catch (KeyValueException failure) when (failure is UnavailableException or OutcomeUnknownException)
            {
                // The watches may deliver this value or not.
            }
            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
