using System.Net;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Works out from the list of seeds which address this silo has, and whether it is a seed itself.</summary>
/// <param name="resolve">The addresses of a host; none if its name does not resolve yet.</param>
/// <param name="machine">Null for this machine.</param>
internal sealed class SeedList(OrleansRaftSiloOptions options, string hostName, Func<string, IPAddress[]> resolve,
    LocalMachine? machine = null)
{
    /// <summary>A running seed calls each address every second, once it knows the address.</summary>
    private static readonly TimeSpan ListenFirst = TimeSpan.FromSeconds(1.5);

    private readonly LocalMachine _machine = machine ?? new();

    private readonly (HostAddress Seed, IPAddress[] Addresses)[] _entries = options.Seeds is null
        ? []
        : [.. HostAddress.ParseSeeds(options.Seeds).Select(seed => (seed, resolve(seed.Host)))];

    /// <summary>How many seeds should hold the table at least.</summary>
    public int Holders => Math.Clamp(options.FirstSilos ?? _entries.Length, 1, Replicas);

    /// <summary>How many seeds hold the table if there are enough. An even number of replicas would survive no more
    /// failures than the odd number below it.</summary>
    public int Replicas => Math.Clamp(((_entries.Length == 1 ? options.Replicas ?? 0 : _entries.Length) - 1) | 1, 3,
        FormationPlan.MaxReplicationFactor);

    /// <param name="earlier">The address that the silo had in its last run.</param>
    public void Complete(EndpointOptions endpoints, IPAddress? earlier = null)
    {
        var choice = new AddressChoice(_machine, [.. _entries.Select(entry => entry.Addresses)], earlier);
        endpoints.SiloPort = options.OwnPort("SiloPort", options.SiloPort ?? endpoints.SiloPort);
        endpoints.GatewayPort = options.OwnPort("GatewayPort", options.GatewayPort ?? endpoints.GatewayPort);
        if (endpoints.SiloListeningEndpoint is { } silo)
            endpoints.SiloListeningEndpoint = new(silo.Address, options.OwnPort("SiloPort", silo.Port));
        if (endpoints.GatewayListeningEndpoint is { } gateway)
            endpoints.GatewayListeningEndpoint = new(gateway.Address, options.OwnPort("GatewayPort", gateway.Port));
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

    /// <summary>
    /// The name that stands for many seeds; null if each seed is listed. A single name counts as such unless it is this
    /// silo's own, because DNS may show a new silo nobody but itself.
    /// </summary>
    public SharedName? FindSharedName(string siloName, IPAddress advertised)
    {
        SharedName? shared = SharedName.Of([.. _entries.Select(entry => entry.Seed)],
            host => Array.FindAll(resolve(host), address => address.AddressFamily == advertised.AddressFamily));
        if (options.FirstSilos is not null)
            return shared ?? throw OrleansRaftSiloOptions.Refuse("FirstSilos", options.FirstSilos,
                "left out unless Seeds is one DNS name");
        return shared is null || IsHostName(shared.Name) || shared.Name.Host == siloName ? null : shared;
    }

    /// <returns>Where to connect, and this silo's settings as a seed if it is one.</returns>
    public (HostAddress[] Seeds, SeedSettings? Own) Place(EndpointOptions endpoints, string name, string directory)
    {
        HostAddress[] seeds = [.. _entries.Select(entry => entry.Seed)];
        if (!options.StoresData)
            return seeds.Length > 0 ? (seeds, null) : throw OrleansRaftSiloOptions.Refuse("Seeds", "",
                "set for a silo that stores no data, because such a silo cannot run alone");
        if (options.Name.AsSpan().ContainsAny(Path.GetInvalidFileNameChars()))
            throw OrleansRaftSiloOptions.Refuse("Name", options.Name,
                "a name that a folder can have, because a seed's folder is named after its silo");
        IPAddress advertised = endpoints.AdvertisedIPAddress;
        IPAddress listens = endpoints.SiloListeningEndpoint?.Address ?? advertised;
        bool listensOnAll = listens.Equals(IPAddress.Any) || listens.Equals(IPAddress.IPv6Any);
        bool isShared = FindSharedName(name, advertised) is not null;
        HostAddress[] here = [.. _entries.Where(entry => isShared ? entry.Addresses.Contains(advertised)
            : IsHere(entry.Seed, entry.Addresses, advertised, listensOnAll)).Select(entry => entry.Seed)];
        int port = isShared ? options.OwnPort("SeedPort", options.SeedPort ?? seeds[0].Port) : ChoosePort(here);
        bool isTaken = port == endpoints.SiloPort || port == endpoints.GatewayPort;
        // A silo that is not listed stands by as a spare seed, if the port that nobody chose for it happens to be free.
        bool isOptional = seeds.Length > 0 && options.SeedPort is null
            && (isShared ? here.Length == 0 : !here.Any(seed => seed.Port == port));
        if (port == 0 || (isOptional && (isTaken || LocalMachine.WhyNotFree(new(listens, port)) is not null)))
            return (seeds, null);
        if (isTaken)
            throw OrleansRaftSiloOptions.Refuse("SeedPort", port, "a port other than SiloPort and GatewayPort; the "
                + $"ports in Seeds are the seeds' own, {HostAddress.SeedPort} by default");
        // Connect to this seed by its local address. Its listed name may not resolve yet, or may resolve to a different
        // address of this machine.
        IPAddress loopback = listens.Equals(IPAddress.Any) ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        var self = new HostAddress((listensOnAll ? loopback : listens).ToString(), port);
        var own = new SeedSettings(
            name, directory, new IPEndPoint(listens, port), new HostAddress(advertised.ToString(), port), Replicas)
        {
            FirstSilos = options.FirstSilos,
            ListenFirst = seeds.Length == 0 ? TimeSpan.Zero
                : isShared ? SeedLinks.ResolvePeriod + ListenFirst
                : ListenFirst,
        };
        return (seeds.Length == 0 || isShared ? [self]
            : [.. seeds.Select(s => here.Contains(s) ? self with { Port = s.Port } : s)], own);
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
        // A port that the list does not name makes this silo a spare seed beside the listed ones.
        if (options.Instance > 0 || options.SeedPort is not null)
            return options.OwnPort("SeedPort", options.SeedPort ?? HostAddress.SeedPort);
        if (listed is [int only]) return only;
        return listed.Length == 0 || listed.Contains(HostAddress.SeedPort)
            ? HostAddress.SeedPort
            : throw OrleansRaftSiloOptions.Refuse("SeedPort", options.SeedPort, "one of the ports that Seeds lists for "
                + $"this machine ({string.Join(", ", listed)}), another for a spare seed, or 0 for no seed");
    }
}
