using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Common;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>Where a silo is reached, and where it listens. An endpoint that it does not have is null.</summary>
internal sealed record SiloEndpoints(
    IPAddress Advertised, IPEndPoint Silo, IPEndPoint? Gateway, IPEndPoint? Health, IPEndPoint? Http)
{
    /// <summary>Finds the address that the silo's host name has now.</summary>
    /// <exception cref="ArgumentException">The host name has no address.</exception>
    public static async Task<SiloEndpoints> ResolveAsync(SiloSettings settings, CancellationToken cancellationToken)
    {
        (OrleansRaftSiloOptions shared, ProgramOptions own) = (settings.Shared, settings.Own);
        IPAddress advertised = await ResolveAsync(shared.Address!, shared.Seeds, cancellationToken);
        IPAddress any = advertised.AddressFamily == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any : IPAddress.Any;
        IPAddress listens = own.ListenAny ? any : advertised;
        return new SiloEndpoints(advertised, new IPEndPoint(listens, shared.SiloPort!.Value),
            At(listens, shared.GatewayPort), At(any, own.HealthPort), At(listens, own.Http));

        static IPEndPoint? At(IPAddress address, int? port) => port > 0 ? new IPEndPoint(address, port.Value) : null;
    }

    /// <summary>Describes the first port that another program uses; null if all are free.</summary>
    public string? FindPortInUse()
    {
        (string Key, string Option, IPEndPoint? Endpoint)[] listeners =
        [
            ("SiloPort", "--silo-port", Silo), ("GatewayPort", "--gateway-port", Gateway),
            ("HealthPort", "--health-port", Health), ("Http", "--http", Http),
        ];
        foreach ((string key, string option, IPEndPoint? endpoint) in listeners)
        {
            if (endpoint is not null && LocalMachine.WhyNotFree(endpoint) is { } failure)
            {
                string advice = failure.SocketErrorCode == SocketError.AddressNotAvailable
                    ? "Correct --address, or add --listen-any where others reach this machine by an address that it "
                        + "does not have itself."
                    : $"Or choose another port with {option}.";
                return $"{SiloSettings.Section}:{key} ({option}) is {endpoint.Port}, but "
                    + $"{LocalMachine.Explain(endpoint, failure)} {advice}";
            }
        }
        return null;
    }

    private static async Task<IPAddress> ResolveAsync(string address, string? seeds, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(address, out IPAddress? written)) return written;
        HostAnswer found = await HostNames.OfMachine.ResolveAsync(address, cancellationToken);
        return AddressChoice.For(seeds).FromSetting(found.Addresses) ?? throw new ArgumentException(
            $"{SiloSettings.Section}:Address (--address) is '{address}', which cannot be resolved "
            + $"({found.Failure!.Message}); write an IP address or a name that resolves.", found.Failure);
    }
}
