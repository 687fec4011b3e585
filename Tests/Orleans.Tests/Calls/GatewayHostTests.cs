using Orleans.Raft.Common;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how gateways are written in a list.</summary>
public sealed class GatewayHostTests
{
    [Theory]
    [InlineData("host-a,host-b", "host-a:30000,host-b:30000")]
    [InlineData("10.0.0.1, 10.0.0.2:30001", "10.0.0.1:30000,10.0.0.2:30001")]
    [InlineData("[2001:db8::1],[::1]:5", "[2001:db8::1]:30000,[::1]:5")]
    public void A_gateway_without_a_port_gets_the_default_port_of_silos(string list, string read) =>
        Assert.Equal(read, string.Join<HostAddress>(',', HostAddress.ParseGateways(list)));

    [Theory]
    [InlineData("host-a,,host-b", "''")]
    [InlineData("host-a:", "'host-a:'")]
    [InlineData("host-a:0", "'host-a:0'")]
    [InlineData("::1", "'::1'")]
    [InlineData("[::1", "'[::1'")]
    [InlineData("[::1]5", "'[::1]5'")]
    [InlineData("http://host-a", "'http://host-a'")]
    public void An_invalid_gateway_is_named_in_the_error(string list, string named) =>
        Assert.StartsWith($"{named} is not a gateway",
            Assert.Throws<ArgumentException>(() => HostAddress.ParseGateways(list)).Message, StringComparison.Ordinal);
}
