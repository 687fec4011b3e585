using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>The keys that an application and the <c>Silo</c> program share. No test here starts a silo.</summary>
public sealed class SharedSettingsTests
{
    private static readonly string[] s_store =
    [
        "Zone=rack", "Engine=memory", "SplitAt=a,b", "Groups=3", "StopWithin=7", "KeepFormats=true", "KeepFormatsFor=60",
        "MemoryLimit=100", "LogSegment=2", "SnapshotAfter=3", "Replicas=5", "SplitSize=10", "MergeSize=4", "GoneAfter=9",
        "Moves=2", "ForgetAfter=0", "RefuseEmptyDisk=true", "NoBalance=true", "StoresData=false",
    ];

    [Fact]
    public void Every_option_of_the_program_has_a_help_unless_it_is_a_secret() =>
        Assert.All(SiloSettings.All, setting => Assert.Equal(setting.IsSecret, setting.Help is null));

    [Theory]
    [InlineData("GatewayPort=0", true)]
    [InlineData("GatewayPort=11111", false)]
    [InlineData("Nodes=silo 1,Zürich/2", true)]
    [InlineData("Nodes=silo 1,", false)]
    [InlineData("Address=0.0.0.0", false)]
    [InlineData("Replicas=+3", true)]
    [InlineData("MemoryLimit=100", true)]
    [InlineData("MemoryLimit=2000000000", false)]
    public void Both_hosts_accept_the_same_values(string setting, bool isValid)
    {
        IConfiguration configuration = Configure("Name=silo 1", "Nodes=silo 1", "SiloPort=11111", setting);
        var application = new OrleansRaftSiloOptions();
        new SiloOptionsReader(configuration).Configure(application);
        Assert.Equal(isValid, application.Validate().Count == 0);
        Assert.Equal(isValid, SiloSettings.Read(configuration, out _) is not null);
    }

    [Theory]
    [InlineData("OrleansRaft_Seeds", true)]
    [InlineData("OrleanRaft:Seeds:0", true)]
    [InlineData("Orleans:Raft:Backup:To", true)]
    [InlineData("Garden:Seeds", false)]
    public void A_setting_in_a_misspelt_section_is_refused(string key, bool isRefused)
    {
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection([new(key, "value")]).Build();
        Assert.Equal(isRefused, MisspeltSettings.FindRefusal(configuration, new()) is not null);
    }

    [Fact]
    public void No_problem_shows_the_value_of_a_secret()
    {
        var options = new OrleansRaftSiloOptions { Zone = "hunter2" };
        Setting<OrleansRaftSiloOptions> text = new("Zone") { IsSecret = true, Check = _ => "longer" };
        Setting<OrleansRaftSiloOptions> number = new("Replicas") { IsSecret = true };
        Assert.Equal("OrleansRaft:Zone must be longer.", text.FindProblem(options));
        Assert.Equal("OrleansRaft:Replicas must be a whole number.",
            number.Read(Configure("Replicas=hunter2").GetSection("OrleansRaft"), options));
    }

    [Fact]
    public void Every_key_of_the_store_has_an_effect_and_the_same_in_both_hosts()
    {
        Assert.Equal(SharedSettings.All.Where(setting => setting.ToStore is not null).Select(setting => setting.Key).Order(),
            s_store.Select(setting => setting.Split('=')[0]).Order());
        foreach (string setting in s_store)
        {
            Assert.NotEqual(Describe(OfApplication()), Describe(OfApplication(setting)));
            Assert.Equal(Describe(OfApplication(setting)), Describe(OfProgram(setting)));
        }
    }

    [Fact]
    public void A_store_that_the_application_sets_up_itself_keeps_its_formats_by_configuration_too()
    {
        using IHost host = Build(silo => silo.UseOrleansRaft().AddOrleansRaft(store => store.OpenStorage =
            (_, _) => throw new InvalidOperationException()), "KeepFormats=true", "Replicas=5");
        OrleansRaftOptions store = host.Services.GetOptions<OrleansRaftOptions>();
        Assert.Equal((true, 3), (store.KeepFormats, store.Controller.Placement.ReplicaCount));
    }

    [Fact]
    public void The_program_reads_seeds_from_a_JSON_array() =>
        Assert.Equal("a,b", SiloSettings.Read(Configure("Name=a", "Seeds:0=a", "Seeds:1=b"), out _)!.Shared.Seeds);

    [Fact]
    public void A_new_silo_whose_host_does_not_read_the_seeds_of_its_environment_is_refused()
    {
        LoneSilo Lone(string? variable, params string[] settings) => new(Options.Create(new OrleansRaftSiloOptions()),
            new SiloFolder(Path.Combine(Path.GetTempPath(), Path.GetRandomFileName()), true),
            NullLogger<LoneSilo>.Instance, Configure(settings))
        {
            ReadVariable = name => name == "OrleansRaft__Seeds" ? variable : null,
        };
        Assert.Contains("does not read the environment",
            Assert.Throws<OrleansConfigurationException>(Lone("a,b,c").Check).Message);
        Lone(variable: null).Check();
        // The application's code has taken the seeds away.
        Lone("a,b,c", "Seeds=a,b,c").Check();
    }

    [Fact]
    public async Task A_silo_with_a_store_whose_host_does_not_read_the_seeds_is_refused_too()
    {
        await using var silos = new ApplicationSilos();
        var folder = new SiloFolder(silos.DirectoryOf("a"));
        await folder.RememberAsync("a", memory => memory with { HasStore = true });
        var lone = new LoneSilo(Options.Create(new OrleansRaftSiloOptions()), folder, NullLogger<LoneSilo>.Instance)
        {
            ReadVariable = _ => "a,b,c",
        };
        Assert.Contains("remove the variable", Assert.Throws<OrleansConfigurationException>(lone.Check).Message);
    }

    private static string Describe(OrleansRaftOptions store) => string.Join(' ', store.Zone, store.Engine, store.Groups,
        store.SplitKeys?.Count, store.StopWithin, store.KeepFormats, store.Replica, store.LogSegmentBytes,
        store.Controller, store.StoresData);

    private static OrleansRaftOptions OfApplication(params string[] settings)
    {
        using IHost host = Build(silo => silo.UseOrleansRaft(), settings);
        return host.Services.GetOptions<OrleansRaftOptions>();
    }

    private static OrleansRaftOptions OfProgram(string setting)
    {
        IConfiguration configuration = Configure("Name=silo-1", setting);
        var endpoints = new SiloEndpoints(IPAddress.Loopback, new(IPAddress.Loopback, 11111), null, null, null);
        using IHost host = SiloHost.Build(SiloSettings.Read(configuration, out _)!, endpoints, configuration);
        return host.Services.GetOptions<OrleansRaftOptions>();
    }

    private static IConfiguration Configure(params string[] settings) =>
        new ConfigurationBuilder().AddCommandLine([.. settings.Select(setting => $"OrleansRaft:{setting}")]).Build();

    private static IHost Build(Action<ISiloBuilder> configure, params string[] settings) => new HostBuilder()
        .ConfigureAppConfiguration(builder => builder.AddConfiguration(Configure(settings))).UseOrleans(configure).Build();
}
