using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Brings a silo into its cluster through the seeds. Each step waits for as long as most seeds are
/// down.</summary>
internal sealed class SeedEntrance(SeedGroup seeds, SiloFolder folder, SiloIdentity silo, OneNameMembershipTable table,
    IOptions<EndpointOptions> endpoints, LoneSilo lone, ILogger<SeedEntrance> logger)
{
    /// <summary>
    /// How long a silo must be unreachable and write no heartbeat before a single vote is enough to declare it dead.
    /// The voting silo can reach a majority of the seeds, so it cannot itself be cut off.
    /// </summary>
    public static readonly TimeSpan UnheardLimit = 10 * SiloEntrance.AlivePeriod;

    private bool _hasEntered;

    /// <summary>
    /// Starts the seed group and runs the steps that must come before the silo listens. A second call does nothing.
    /// </summary>
    public async Task EnterAsync(CancellationToken cancellationToken)
    {
        if (_hasEntered) return;
        lone.Check();
        RequireFreePorts();
        await folder.RememberAsync(silo.Name);
        await seeds.StartAsync(cancellationToken);
        await WhenSeedsAnswerAsync(TakeAddressAsync, cancellationToken);
        _hasEntered = true;
    }

    /// <summary>Inserts the silo's row. Orleans would do that too, but would try again for minutes if another silo has
    /// just taken the name. No silo probes this one until Orleans changes its status to Joining.</summary>
    public Task ClaimNameAsync(SiloGreeter greeter, CancellationToken cancellationToken) =>
        WhenSeedsAnswerAsync(token => InsertRowAsync(greeter, token), cancellationToken);

    private async Task InsertRowAsync(SiloGreeter greeter, CancellationToken token)
    {
        while (await table.ReadRow(silo.SiloAddress) is { Members.Count: 0 } read
            && !await table.InsertRow(MakeEntry(), read.Version.Next())) token.ThrowIfCancellationRequested();
        await greeter.GreetAsync((await table.ReadAll()).Members.Where(row => !row.Item1.Status.IsTerminating())
            .Select(row => row.Item1.SiloAddress).Except([silo.SiloAddress]), token);
    }

    private async Task TakeAddressAsync(CancellationToken cancellationToken)
    {
        var entrance = new SiloEntrance(table, new NodeName(silo.Name), silo.Endpoint, TimeProvider.System,
            reason => ClusteringLog.Waits(logger, reason))
        {
            EarlierRun = folder.LastRun,
            UnheardAllowed = UnheardLimit,
        };
        silo.Offer(await entrance.EnterAsync(cancellationToken));
        // The table can already contain this generation or a later one, but only if Orleans asked for the silo's
        // address before the table could be read.
        SiloAddress? later = (await table.ReadAll()).Members.Select(row => row.Item1.SiloAddress)
            .Where(run => run.Equals(silo.SiloAddress) || run.IsSuccessorOf(silo.SiloAddress)).Max();
        await folder.RememberAsync(silo.Name, memory =>
            memory with { LastRun = (later ?? silo.SiloAddress).ToParsableString() });
        if (later is not null)
            throw new OrleansException($"An earlier silo at {silo.Endpoint} had a clock that was ahead of this one's. "
                + "Start this silo again: it will then take a later generation number.");
    }

    private MembershipEntry MakeEntry() => new()
    {
        SiloAddress = silo.SiloAddress,
        SiloName = silo.Name,
        HostName = silo.DnsHostName,
        RoleName = AppDomain.CurrentDomain.FriendlyName,
        Status = SiloStatus.Created,
        ProxyPort = endpoints.Value.GatewayPort,
        StartTime = DateTime.UtcNow,
        IAmAliveTime = DateTime.UtcNow,
    };

    private async Task WhenSeedsAnswerAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (seeds.Failure is { } why) throw new FormationException(why);
            try
            {
                await work(cancellationToken);
                return;
            }
            catch (KeyValueException failure) when (failure.IsStoreOutage())
            {
                seeds.LogWaiting();
            }
        }
    }

    /// <summary>SiloEntrance treats every earlier silo at this endpoint as dead, so none may still be listening there.
    /// </summary>
    private void RequireFreePorts()
    {
        OrleansConfigurationException?[] found =
        [
            FindRefusal("SiloPort", endpoints.Value.SiloListeningEndpoint ?? silo.Endpoint),
            FindRefusal("GatewayPort", endpoints.Value.GatewayListeningEndpoint ?? silo.GatewayAddress?.Endpoint),
            FindRefusal("SeedPort", seeds.Listens),
        ];
        OrleansConfigurationException[] refusals = [.. found.OfType<OrleansConfigurationException>()];
        if (refusals is []) return;
        throw new OrleansConfigurationException(
            string.Join(' ', refusals.Select(refusal => refusal.Message)), refusals[0].InnerException!);
    }

    private static OrleansConfigurationException? FindRefusal(string key, IPEndPoint? endpoint)
    {
        if (endpoint is null || LocalMachine.WhyNotFree(endpoint) is not { } failure) return null;
        string advice = failure.SocketErrorCode == SocketError.AddressNotAvailable ? "Correct OrleansRaft:Address."
            : key == "SeedPort" ? "Or choose another port, here and in every list of seeds."
            : "Or choose another port. For a second instance, which starts without the first one's data, set "
                + "OrleansRaft:Instance to 1.";
        return new(
            $"OrleansRaft:{key} is '{endpoint.Port}', but {LocalMachine.Explain(endpoint, failure)} {advice}", failure);
    }
}
