using System.Net;
using Orleans.Configuration;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Works out from the list of seeds which address this silo has, and whether it is a seed itself.</summary>
/// <param name="resolve">The addresses of a host; none if its name does not resolve yet.</param>
/// <param name="machine">Null for this machine.</param>
internal sealed class SeedList(OrleansRaftSiloOptions options, string hostName, Func<string, IPAddress[]> resolve,
    LocalMachine? machine = null)
{
    private readonly LocalMachine _machine = machine ?? new();

    private readonly (HostAddress Seed, IPAddress[] Addresses)[] _entries = options.Seeds is null
        ? []
        : [.. HostAddress.ParseSeeds(options.Seeds).Select(seed => (seed, resolve(seed.Host)))];

    /// <summary>How many seeds should hold the table.</summary>
    public int Holders => Math.Clamp(_entries.Length, 1, Replicas);

    // An even number of replicas survives no more failures than the odd number below it.
    private int Replicas => Math.Clamp((_entries.Length - 1) | 1, 3, FormationPlan.MaxReplicationFactor);

    /// <param name="earlier">The address that the silo had in its last run.</param>
    public void Complete(EndpointOptions endpoints, IPAddress? earlier = null)
    {
        var choice = new AddressChoice(_machine, [.. _entries.Select(entry => entry.Addresses)], earlier);
        endpoints.SiloPort = options.SiloPort ?? endpoints.SiloPort;
        endpoints.GatewayPort = options.GatewayPort ?? endpoints.GatewayPort;
        if (endpoints.GatewayPort == endpoints.SiloPort)
            throw OrleansRaftSiloOptions.Refuse("GatewayPort", endpoints.GatewayPort, "a port other than SiloPort");
        if (options.Address is { } address)
        {
            endpoints.AdvertisedIPAddress = choice.FromSetting(resolve(address))
                ?? throw OrleansRaftSiloOptions.Refuse("Address", address, "an IP address or a name that resolves");
            if (IPAddress.IsLoopback(endpoints.AdvertisedIPAddress)
                && !_entries.All(e => e.Addresses.All(_machine.Has)))
                throw OrleansRaftSiloOptions.Refuse("Address", address,
                    $"an address that the other seeds can reach, but it resolves to {endpoints.AdvertisedIPAddress}");
        }
        else if (endpoints.AdvertisedIPAddress is null && ChooseAddress(choice) is { } chosen)
        {
            endpoints.AdvertisedIPAddress = chosen;
        }
    }

    /// <returns>Where to connect, and this silo's settings as a seed if it is one.</returns>
    public (HostAddress[] Seeds, SeedSettings? Own) Place(EndpointOptions endpoints, string name, string directory)
    {
        IPAddress advertised = endpoints.AdvertisedIPAddress;
        IPAddress listens = endpoints.SiloListeningEndpoint?.Address ?? advertised;
        bool listensOnAll = listens.Equals(IPAddress.Any) || listens.Equals(IPAddress.IPv6Any);
        HostAddress[] seeds = [.. _entries.Select(entry => entry.Seed)];
        HostAddress[] here = [.. _entries.Where(entry => IsHere(entry.Seed, entry.Addresses, advertised, listensOnAll))
            .Select(entry => entry.Seed)];
        int port = ChoosePort(here);
        // A seed that was removed from the list stays a seed until it is stopped, because it may still hold the table.
        if (port == 0 || (seeds.Length > 0 && here.Length == 0 && SeedNames.Find(directory) is null))
            return (seeds, null);
        if (port == endpoints.SiloPort || port == endpoints.GatewayPort)
            throw OrleansRaftSiloOptions.Refuse("SeedPort", port, "a port other than SiloPort and GatewayPort; the "
                + $"ports in Seeds are the seeds' own, {HostAddress.SeedPort} by default");
        // Connect to this seed by its local address. Its listed name may not resolve yet, or may resolve to a different
        // address of this machine.
        IPAddress loopback = listens.Equals(IPAddress.Any) ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        var self = new HostAddress((listensOnAll ? loopback : listens).ToString(), port);
        return (seeds.Length == 0 ? [self] : [.. seeds.Select(s => here.Contains(s) ? self with { Port = s.Port } : s)],
            new SeedSettings(name, directory, new IPEndPoint(listens, port),
                new HostAddress(advertised.ToString(), port), Replicas));
    }

    /// <summary>Chooses this silo's address from the list of seeds; null if Orleans should choose it.</summary>
    private IPAddress? ChooseAddress(AddressChoice choice)
    {
        // Many systems resolve their own host name to a loopback address, although others reach them by that name.
        if (_entries.All(entry => entry.Addresses.Length > 0 && entry.Addresses.All(IPAddress.IsLoopback)
            && !IsHostName(entry.Seed))) return IPAddress.Loopback;
        return choice.FromSeeds();
    }

    private bool IsHere(HostAddress seed, IPAddress[] addresses, IPAddress advertised, bool listensOnAll)
    {
        bool areAllHere = addresses.All(address => address.Equals(advertised) || _machine.Has(address));
        if (!addresses.Contains(advertised))
            return areAllHere && (IsHostName(seed) || (listensOnAll && addresses.Length > 0));
        // If a seed's name resolved to several machines, each of them would act as that seed.
        return areAllHere ? true : throw OrleansRaftSiloOptions.Refuse("Seeds", options.Seeds,
            $"a list of single machines, but {seed.Host} resolves to this machine and to others");
    }

    private bool IsHostName(HostAddress seed) => hostName != "localhost"
        && ($"{seed.Host}.".StartsWith($"{hostName}.", StringComparison.OrdinalIgnoreCase)
            || hostName.StartsWith($"{seed.Host}.", StringComparison.OrdinalIgnoreCase));

    private int ChoosePort(HostAddress[] here)
    {
        int[] listed = [.. here.Select(seed => seed.Port).Distinct()];
        if (listed.Length < here.Length)
            throw OrleansRaftSiloOptions.Refuse("Seeds", options.Seeds, "a list that names this silo once, but each of "
                + $"{string.Join(", ", here.AsEnumerable())} has its address or host name");
        int port = options.SeedPort ?? (listed is [int only] ? only : HostAddress.SeedPort);
        return port == 0 || listed.Length == 0 || listed.Contains(port)
            ? port
            : throw OrleansRaftSiloOptions.Refuse("SeedPort", options.SeedPort, "one of the ports that Seeds lists for "
                + $"this machine ({string.Join(", ", listed)}), or 0 for a silo that is not a seed");
    }
}
