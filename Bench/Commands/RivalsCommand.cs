using System.CommandLine;
using System.Net;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Bench;

/// <summary>Compares running silos with etcd and PostgreSQL.</summary>
internal sealed class RivalsCommand(BenchOptions options)
{
    private const int CallersMax = 4096;

    private readonly Option<string[]> _gateways = new("--gateways")
    {
        Description = "The gateways of all silos of a cluster: host:port,... Several lists give several rows.",
        AllowMultipleArgumentsPerToken = true,
    };

    private readonly Option<string?> _postgres =
        new("--postgresql") { Description = "PostgreSQL's endpoints: host:port,... (the primary, then its standby)." };

    private readonly Option<int> _rows =
        BenchOptions.Count("--postgresql-rows", 1, CallersMax, "The most rows in one statement.", 16);

    private readonly Option<int> _runs = BenchOptions.Count("--runs", 1, 1000, "The number of rounds.", 3);
    private readonly Option<double> _seconds = BenchOptions.Positive("--seconds", 3, "How long each run is measured.");

    private readonly Option<double> _warmUp =
        BenchOptions.AtLeastZero("--warmup", 20, "Seconds of load on each store before the first round.");

    private readonly Option<LoadKind[]> _kinds = new("--kinds")
    {
        Description = "Put, Get, and YCSB's MixA (half puts) and MixB (5 % puts), whose keys follow Zipf's law.",
        AllowMultipleArgumentsPerToken = true,
        DefaultValueFactory = _ => [LoadKind.Put, LoadKind.Get],
    };

    public Command Create()
    {
        var command = new Command("rivals",
            "Puts and gets of running silos, etcd and PostgreSQL in turn. Bench/compare starts them all.")
        {
            _gateways, options.Etcd, options.EtcdConnections, _postgres, _rows, options.Clients, _kinds,
            _seconds, _warmUp, _runs, options.Keys, options.ValueBytes, options.Seed,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        int[] callers = parsed.GetValue(options.Clients) is { Length: > 0 } given ? [.. given.Distinct()] : [256, 1];
        if (callers.Any(count => count is < 1 or > CallersMax))
            return StrictCommandLine.Refuse($"--clients must be 1 to {CallersMax}.");
        LoadKind[] kinds = [.. parsed.GetValue(_kinds)!.Distinct()];
        if (kinds.Intersect([LoadKind.LeaseGet, LoadKind.Scan]).ToArray() is [var lacking, ..])
            return StrictCommandLine.Refuse($"The rivals have no {lacking}.");
        DnsEndPoint[][] clusters =
            [.. (parsed.GetValue(_gateways) ?? []).Select(list => EndpointList.Parse(_gateways.Name, list))];
        IContender[] rivals = [.. Rivals(parsed)];
        if (clusters.Length + rivals.Length == 0)
            return StrictCommandLine.Refuse("Name a store with --gateways, --etcd or --postgresql.");
        var comparison = new Comparison(new LoadPlan(callers.Max(), TimeSpan.FromSeconds(parsed.GetValue(_seconds)),
            TimeSpan.FromSeconds(parsed.GetValue(_warmUp)), parsed.GetValue(options.Keys),
            parsed.GetValue(options.ValueBytes), (ulong)parsed.GetValue(options.Seed)), Console.Error);
        var clients = new List<SiloClient>();
        try
        {
            foreach (DnsEndPoint[] gateways in clusters) await AddSilosAsync(comparison, gateways, clients, cancellation);
            foreach (IContender rival in rivals) await comparison.AddAsync(rival, cancellation);
            ComparisonReport report = await comparison.RunAsync(parsed.GetValue(_runs), callers, kinds, cancellation);
            report.Write(Console.Out);
            return report.HasErrors ? 1 : 0;
        }
        finally
        {
            foreach (SiloClient client in clients) await client.DisposeAsync();
            foreach (IDisposable rival in rivals.OfType<IDisposable>()) rival.Dispose();
        }
    }

    /// <summary>Adds a row for each way in which a client can call the silos.</summary>
    /// <param name="clients">Gets the clients, which the caller disposes.</param>
    private static async Task AddSilosAsync(
        Comparison comparison, DnsEndPoint[] gateways, List<SiloClient> clients, CancellationToken cancellation)
    {
        SiloClient library = await ConnectAsync(client => client.AddOrleansRaftClient());
        await AddAsync("IKvGrain with the client library", [library.Grain]);
        await comparison.AddAsync(new SiloContender(gateways, library.Silos), cancellation);
        // Only the library can use a token.
        if (!library.IsPlain) return;
        await AddAsync(
            "IKvGrain with AddKvGrainFailover", [(await ConnectAsync(client => client.AddKvGrainFailover())).Grain]);
        await AddAsync("IKvGrain with no setup", [(await ConnectAsync(_ => { })).Grain]);

        Task AddAsync(string name, IKvGrain[] grains) => comparison.AddAsync(new KvGrainContender(name, gateways, grains), cancellation);

        async Task<SiloClient> ConnectAsync(Action<IClientBuilder> setUp)
        {
            clients.Add(await SiloClient.ConnectWithAsync(EndpointList.Format(gateways), setUp, cancellation));
            return clients[^1];
        }
    }

    private IEnumerable<IContender> Rivals(ParseResult parsed)
    {
        if (Read(options.Etcd) is { } etcd)
            yield return new EtcdContender(etcd, parsed.GetValue(options.EtcdConnections));
        if (Read(_postgres) is { } servers) yield return new PostgresContender(servers, parsed.GetValue(_rows));

        DnsEndPoint[]? Read(Option<string?> option) =>
            parsed.GetValue(option) is { } list ? EndpointList.Parse(option.Name, list) : null;
    }
}
