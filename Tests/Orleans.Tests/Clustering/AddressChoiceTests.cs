using System.Net;
using Orleans.Configuration;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which address a silo takes on a host with a public and a private interface. Nothing is sent.</summary>
public sealed class AddressChoiceTests
{
    private const string Public = "203.0.113.1", Private = "10.0.0.1", Second = "10.0.0.9";

    [Theory]
    [InlineData("debian,private-b,private-c", null, Private)]
    [InlineData("debian,private-b,private-c", "debian", Private)]
    [InlineData("debian,public-b", null, Public)]
    [InlineData("debian,public-b,private-b,private-c", null, Private)]
    [InlineData("debian,unknown,private-b", null, Private)]
    [InlineData("debian,unknown", null, Private)]
    [InlineData("public-first,private-b", null, Private)]
    [InlineData("second-first,private-b", null, Second)]
    [InlineData("private-b,private-c", null, Private)] // This silo is not a seed.
    [InlineData($"{Public},private-b", null, Public)]
    [InlineData("debian,private-b", Public, Public)]
    public void A_silo_takes_the_address_from_which_it_reaches_the_other_seeds(string seeds, string? set, string chosen) =>
        Assert.Equal(chosen, Choose(seeds, set, earlier: null));

    [Theory]
    [InlineData("debian", Public)]
    [InlineData("debian,private-b", Private)]
    public void The_address_of_the_last_run_counts_only_without_a_route(string seeds, string chosen) =>
        Assert.Equal(chosen, Choose(seeds, null, IPAddress.Parse(Public)));

    [Fact]
    public void This_machine_reaches_its_loopback_network_from_a_loopback_address()
    {
        var machine = new LocalMachine();
        Assert.Equal(IPAddress.Loopback, machine.RouteTo(IPAddress.Loopback));
        Assert.True(machine.SharesNetwork(IPAddress.Loopback, IPAddress.Parse("127.0.1.1")));
        Assert.False(machine.SharesNetwork(IPAddress.Loopback, IPAddress.Parse(Private)));
    }

    private static string Choose(string seeds, string? set, IPAddress? earlier)
    {
        var machine = new LocalMachine(() => Parse(Public, Private, Second).Select(address => (address, 24)),
            other => IPAddress.Parse(other.GetAddressBytes()[0] == 10 ? Private : Public));
        var endpoints = new EndpointOptions();
        new SeedList(new OrleansRaftSiloOptions { Seeds = seeds, Address = set }, "debian", Resolve, machine)
            .Complete(endpoints, earlier);
        return endpoints.AdvertisedIPAddress.ToString();
    }

    private static IPAddress[] Resolve(string host) => host switch
    {
        "debian" => Parse("127.0.1.1", Public, Private, Second),
        "public-first" => Parse(Public, Private, Second),
        "second-first" => Parse(Second, Public, Private),
        "private-b" => Parse("10.0.0.2"),
        "private-c" => Parse("10.0.1.3"),
        "public-b" => Parse("198.51.100.2"),
        Public => Parse(Public),
        _ => [],
    };

    private static IPAddress[] Parse(params string[] addresses) => Array.ConvertAll(addresses, IPAddress.Parse);
}
