using System.Net;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>Chooses the address at which the other seeds reach this silo.</summary>
/// <remarks>
/// .NET resolves a machine's own name to the addresses of all its interfaces, and Debian puts 127.0.1.1 in front of
/// them. The name therefore does not tell which address the others use. The route to the other seeds does.
/// </remarks>
/// <param name="seeds">The addresses of each listed seed; none for a name that does not resolve yet.</param>
/// <param name="earlier">The address that the silo had in its last run.</param>
internal sealed class AddressChoice(LocalMachine machine, IReadOnlyList<IPAddress[]> seeds, IPAddress? earlier = null)
{
    private static readonly IPNetwork[] PrivateNetworks =
        [.. "10.0.0.0/8 172.16.0.0/12 192.168.0.0/16 100.64.0.0/10 fc00::/7".Split(' ').Select(IPNetwork.Parse)];

    /// <summary>Resolves a list of seeds, which may be null, on this machine.</summary>
    public static AddressChoice For(string? list) => new(new LocalMachine(), list is null
        ? []
        : [.. HostAddress.ParseSeeds(list).Select(seed => HostNames.OfMachine.Resolve(seed.Host))]);

    /// <summary>For a silo without an address in its settings. Null if the seeds give no hint.</summary>
    public IPAddress? FromSeeds() =>
        AmongOwn([.. seeds.Where(seed => seed.Any(IsOwn)).SelectMany(seed => seed)]) ?? Routes().FirstOrDefault();

    /// <summary>For a silo whose address is set. Null if the setting resolves to nothing.</summary>
    public IPAddress? FromSetting(IPAddress[] resolved) => AmongOwn(resolved) ?? machine.ChooseAddress(resolved);

    private static bool IsOutside(IPAddress address) => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal;

    private static bool IsPrivate(IPAddress address) => PrivateNetworks.Any(network => network.Contains(address));

    private bool IsOwn(IPAddress address) => IsOutside(address) && machine.Has(address);

    private IPAddress? AmongOwn(IPAddress[] resolved)
    {
        IPAddress[] own = [.. resolved.Where(IsOwn).Distinct()];
        if (own.Length <= 1) return own.FirstOrDefault();
        // The name may stand for a second address in the network that the route uses.
        foreach (IPAddress route in Routes())
            if (own.FirstOrDefault(address => machine.SharesNetwork(route, address)) is { } near) return near;
        if (earlier is not null && own.Contains(earlier)) return earlier;
        // Nothing tells which interface is meant. A wrong guess must not open the ports to the public.
        bool isGuess = seeds.Count > 0 && IPAddress.IsLoopback(resolved[0]);
        return machine.ChooseAddress(own.OrderByDescending(address => isGuess && IsPrivate(address)));
    }

    /// <summary>The addresses from which this machine reaches the other seeds, the most used one first.</summary>
    private IEnumerable<IPAddress> Routes() => seeds.Where(seed => !seed.Any(IsOwn))
        .Select(seed => seed.Where(IsOutside).OrderBy(address => address.AddressFamily).Select(machine.RouteTo)
            .FirstOrDefault(route => route is not null))
        .OfType<IPAddress>().CountBy(route => route).OrderByDescending(used => used.Value).Select(used => used.Key);
}
