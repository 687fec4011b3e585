using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the settings of <c>UseOrleansRaft</c>. No test here starts a silo or resolves a name.</summary>
public sealed class ApplicationOptionsTests
{
    [Theory]
    [InlineData("Seeds", "", "different hosts")]
    [InlineData("Seeds", "a,,b", "different hosts")]
    [InlineData("Seeds", "a,a:11110", "different hosts")]
    [InlineData("Seeds", "a:70000", "different hosts")]
    [InlineData("DataDirectory", " ", "the path of a directory")]
    [InlineData("Name", "", "the silo's name")]
    [InlineData("Address", "0.0.0.0", "one IP address")]
    [InlineData("SiloPort", "many", "a whole number")]
    [InlineData("GatewayPort", "-1", "a number from 0 to 65535")]
    [InlineData("SeedPort", "0", "a number from 1 to 65535")]
    [InlineData("Replicas", "10", "a number from 1 to 9")]
    [InlineData("Nodes", "a,a", "different names")]
    public void A_bad_setting_is_refused_with_its_key_value_and_rule(string key, string value, string rule)
    {
        var options = new OrleansRaftSiloOptions();
        new SiloOptionsReader(new ConfigurationBuilder().AddCommandLine([$"OrleansRaft:{key}={value}"]).Build())
            .Configure(options);
        Assert.StartsWith($"OrleansRaft:{key} is '{value}'; it must be {rule}", Assert.Single(options.Validate()));
    }

    [Fact]
    public void All_problems_are_reported_at_once_including_a_misspelt_key()
    {
        using IHost host = Build(silo => silo.UseOrleansRaft(options => options.Replicas = 0), "Seed=a");
        Assert.Matches("^OrleansRaft:Seed is not a setting.*OrleansRaft:Replicas is '0'",
            Assert.Throws<OptionsValidationException>(host.Services.GetOptions<SiloOptions>).Message);
    }

    [Fact]
    public void Code_overrides_configuration_and_the_application_overrides_our_defaults()
    {
        using IHost host = Build(silo => silo
            .Configure<ClusterMembershipOptions>(membership => membership.NumMissedProbesLimit = 7)
            .UseOrleansRaft(options => options.Zone = "code").UseOrleansRaft(), "Zone=file", "Seeds:0=a", "Seeds:1=b");
        OrleansRaftSiloOptions read = host.Services.GetOptions<OrleansRaftSiloOptions>();
        Assert.Equal(("code", "a,b"), (read.Zone, read.Seeds));
        Assert.Equal(7, host.Services.GetOptions<ClusterMembershipOptions>().NumMissedProbesLimit);
    }

    [Theory]
    [InlineData("alias,other", null, 11110)]
    [InlineData("alias:7000,other:7001", null, 7000)]
    [InlineData("own,other", null, 11110)] // Resolves to a loopback address here.
    [InlineData("own.pods,other", null, 11110)] // Does not resolve yet.
    [InlineData("alias:1,alias:2", 2, 2)]
    [InlineData("alias:1,alias:2", 3, 3)] // A spare seed.
    [InlineData("alias", 0, null)]
    [InlineData("other,owner,own.elsewhere", null, null)]
    public void A_silo_is_a_seed_if_the_list_names_it(string seeds, int? seedPort, int? expected) =>
        Assert.Equal(expected, Place(seeds, seedPort)?.Address.Port);

    [Fact]
    public void An_instance_that_the_list_does_not_name_stands_by_on_its_own_port() =>
        Assert.Equal(7030, Place("alias:7000,alias:7010,alias:7020", 7000, instance: 3)?.Address.Port);

    [Theory]
    [InlineData("alias:1,alias:2", "one of the ports that Seeds lists for this machine (1, 2)")]
    [InlineData("alias:11111", "a port other than SiloPort")]
    [InlineData("own.east,own.west", "a list that names this silo once")]
    [InlineData("both,other", "a list of single machines")]
    public void An_ambiguous_seed_list_is_refused(string seeds, string rule) =>
        Assert.Contains(rule, Assert.Throws<OrleansConfigurationException>(() => Place(seeds, null)).Message);

    [Fact]
    public void A_name_that_no_folder_can_have_is_refused_with_seeds() =>
        Assert.StartsWith("OrleansRaft:Name is 'a/b'; it must be a name that a folder can have",
            Assert.Throws<OrleansConfigurationException>(() => Place("alias", null, name: "a/b")).Message);

    private static SeedSettings? Place(string seeds, int? seedPort, int instance = 0, string? name = null)
    {
        IPAddress own = IPAddress.Parse("203.0.113.201"), other = IPAddress.Parse("203.0.113.202");
        var options = new OrleansRaftSiloOptions
            { Seeds = seeds, SeedPort = seedPort, Instance = instance, Name = name };
        return new SeedList(options, "own", host => host switch
        {
            "alias" => [own],
            "own" => [IPAddress.Parse("127.0.1.1")],
            "other" or "own.elsewhere" => [other],
            "both" => [own, other],
            _ => [],
        }).Place(new EndpointOptions { AdvertisedIPAddress = own }, "silo", Path.GetRandomFileName()).Own;
    }

    private static IHost Build(Action<ISiloBuilder> configure, params string[] settings) => new HostBuilder()
        .ConfigureAppConfiguration(builder => builder.AddCommandLine([.. settings.Select(s => $"OrleansRaft:{s}")]))
        .UseOrleans(configure).Build();
}
