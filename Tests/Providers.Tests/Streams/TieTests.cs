using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;
using Orleans.Raft.Journaling;
using Orleans.Raft.Server;
using Orleans.Raft.Streaming;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The checks of Orleans' private names and versions.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TieTests(SharedCluster cluster)
{
    [Fact]
    public void Silos_and_clients_check_the_ties_when_they_start()
    {
        Assert.All([.. StreamTies.All, .. ServerTies.All, .. StateBridges.Ties], (OrleansTie tie) => Assert.NotNull(tie.Member));
        Assert.All([cluster.Silo, cluster.Client.ServiceProvider], host => Assert.Contains(
            host.GetServices<IConfigurationValidator>(), check => check.GetType().DeclaringType == typeof(OrleansTie)));
    }

    [Theory]
    [InlineData("Orleans.Streams.Gone, Orleans.Streaming", null)]
    [InlineData("Orleans.Streams.IStreamConsumerExtension, Orleans.Streaming",
        "Task`1 GetSequenceToken(CancellationToken, GuidId)")]
    public void An_Orleans_that_lacks_a_tie_is_refused_with_the_tested_versions(string type, string? signature)
    {
        var refusal = Assert.Throws<OrleansConfigurationException>(
            OrleansTie.CheckOf([.. StreamTies.All, new(type, signature)])(cluster.Silo).ValidateConfiguration);
        Assert.Contains($"tested with Orleans {OrleansTie.TestedVersions}", refusal.Message);
        Assert.EndsWith($": {(signature is null ? type : $"{signature} in {type}")}.", refusal.Message);
    }

    [Fact]
    public void Missing_ties_that_only_a_feature_needs_cause_one_warning()
    {
        var log = new Testing.LogLines();
        new OrleansTie.Check([.. ServerTies.All, new("Gone", WithoutIt: "it is off"), new("Lost", WithoutIt: "it is off")], log).ValidateConfiguration();
        Assert.Matches(@"^Warning: With Orleans 10\S+, it is off\..*: Gone; Lost\.$", Assert.Single(log.Lines));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("a-token-that-is-long-enough-for-any-silo", false)]
    public void Only_a_silo_that_is_open_to_everybody_does_without_a_tie_of_the_gateway(string? token, bool doesWithout)
    {
        using var security = new SiloSecurity(new() { AdminToken = token }, new Testing.LogLines());
        Assert.Equal(doesWithout, ServerTies.Of(security, restoresOrFollows: false).Any(tie => tie.WithoutIt is not null));
    }

    [Fact]
    public void The_tested_versions_name_the_Orleans_of_these_tests() =>
        Assert.Contains(System.Diagnostics.FileVersionInfo.GetVersionInfo(typeof(IClusterClient).Assembly.Location)
            .ProductVersion!.Split(' ')[0].TrimEnd('.'), OrleansTie.TestedVersions.Split(", "));

    [Fact]
    public void Journaling_refuses_every_version_but_the_tested_alpha() => Assert.Contains(TestedAlpha.Version,
        Assert.Throws<OrleansConfigurationException>(() =>
            TestedAlpha.Require(typeof(IClusterClient).Assembly)).Message);
}
