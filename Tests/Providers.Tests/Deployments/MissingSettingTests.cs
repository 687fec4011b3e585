using Microsoft.Extensions.Configuration;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A deployment lacks a setting that its operator believes it has.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class MissingSettingTests
{
    [Fact]
    public void A_misspelt_data_directory_is_refused_unless_the_code_sets_one()
    {
        IConfiguration configuration =
            new ConfigurationBuilder().AddInMemoryCollection([new("OrleansRaft_DataDirectory", "/data")]).Build();

        Assert.Contains("OrleansRaft__DataDirectory", MisspeltSettings.FindRefusal(configuration, new()));
        Assert.Null(MisspeltSettings.FindRefusal(configuration, new() { DataDirectory = "/data" }));
    }

    [Fact]
    public async Task A_cluster_without_a_secret_says_that_it_is_open()
    {
        await using var cluster = new MovingCluster();
        await cluster.DeployAsync(_ => { });

        Assert.StartsWith("open: the silo has no secret", await cluster.RunAsync("secret"));
    }
}
