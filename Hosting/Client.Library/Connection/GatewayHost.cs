using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Common;

namespace Orleans.Raft.Client;

/// <summary>
/// Finds the gateways behind one host of a list. Orleans takes each address for a gateway, but a silo has only one. So
/// of a name with both IPv4 and IPv6 addresses, only the family that accepts connections counts. Thread-safe.
/// </summary>
internal sealed class GatewayHost(HostAddress host, HostNames names, TimeProvider time)
{
    /// <summary>How often the family is checked again, because silos can move to the other one.</summary>
    internal static readonly TimeSpan CheckPeriod = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    /// <summary>A host that is switched off may delay the list of the others by this long.</summary>
    private static readonly TimeSpan FirstCheckWait = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private AddressFamily _family = AddressFamily.InterNetwork;
    private long? _confirmedAt;
    private Task? _check;

    public async Task<IPEndPoint[]> FindAsync()
    {
        IPAddress[] addresses = (await names.ResolveAsync(host.Host)).Addresses;
        if (addresses.DistinctBy(address => address.AddressFamily).Count() > 1)
        {
            AddressFamily family = await ChooseFamilyAsync(addresses);
            addresses = Array.FindAll(addresses, address => address.AddressFamily == family);
        }
        return Array.ConvertAll(addresses, address => new IPEndPoint(address, host.Port));
    }

    private async Task<AddressFamily> ChooseFamilyAsync(IPAddress[] addresses)
    {
        Task? first = null;
        lock (_lock)
        {
            bool isDue = _confirmedAt is not { } confirmedAt || time.GetElapsedTime(confirmedAt) >= CheckPeriod;
            if (_check is null) first = _check = CheckAsync(addresses, _family, HostDialer.HeadStart);
            // A slow connection must not change the family, because Orleans would close the one that it uses.
            else if (_check.IsCompleted && isDue) _check = CheckAsync(addresses, _family, CheckTimeout / 2);
        }
        if (first is not null) await Task.WhenAny(first, Task.Delay(FirstCheckWait, time));
        lock (_lock) return _family;
    }

    private async Task CheckAsync(IPAddress[] addresses, AddressFamily preferred, TimeSpan headStart)
    {
        using var limit = new CancellationTokenSource(CheckTimeout, time);
        try
        {
            using Socket socket = await HostDialer.ConnectAsync(
                Alternate(addresses, preferred), host.Port, headStart, limit.Token);
            lock (_lock) (_family, _confirmedAt) = (socket.AddressFamily, time.GetTimestamp());
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            // Orleans reports the gateway that is down. The next list begins another check.
        }
    }

    /// <summary>A name may stand for many silos, so both families must come early.</summary>
    private static IEnumerable<IPAddress> Alternate(IPAddress[] addresses, AddressFamily first) => addresses
        .GroupBy(address => address.AddressFamily).SelectMany(family => family.Index())
        .OrderBy(one => one.Index).ThenBy(one => one.Item.AddressFamily != first).Select(one => one.Item);
}
