using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Migration;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The copy that runs by itself, and the settings that name its source.</summary>
public sealed class BackgroundCopyTests
{
    private const string Secret = "made-up-secret";

    [Theory]
    [InlineData("ConnectionName=old", "Source must be one of PostgreSql, SqlServer, MySql, Redis, AzureTable, AzureBlob.")]
    [InlineData($"Source={Secret}", "Source must be one of")]
    [InlineData("Source=Redis", "ConnectionName must be the name of a connection string")]
    [InlineData($"Source=Redis ConnectionName={Secret}", "ConnectionName must be the name of a connection string in the "
        + "section ConnectionStrings, which has old.")]
    [InlineData($"Source=Redis ConnectionString={Secret}", "ConnectionString is not a setting")]
    [InlineData("Source=Redis TableName=states", "TableName is not a setting")]
    [InlineData($"Source=Redis TrustsSource={Secret}", "TrustsSource must be true or false")]
    [InlineData($"Source=Redis DiscardsGoneRows={Secret}", "DiscardsGoneRows must be true or false")]
    [InlineData("Source=Redis Parallelism=0", "Parallelism must be 1 to 10000")]
    [InlineData("Source=SqlServer ConnectionName=old", "Source is SqlServer, which needs the package Microsoft.Data.SqlClient.")]
    [InlineData("Source=postgresql ConnectionName=old", "ConnectionName names a connection string that is not valid")]
    [InlineData("Source=MySql ConnectionName=old", "ConnectionName names a connection string that is not valid")]
    [InlineData("Source=Redis ConnectionName=old", "ConnectionName names a connection string that is not valid")]
    [InlineData("Source=AzureTable ConnectionName=old", "ConnectionName names a connection string that is not valid")]
    [InlineData("Source=AzureBlob ConnectionName=old", "ConnectionName names a connection string that is not valid")]
    public void A_wrong_setting_is_named_without_its_value(string settings, string problem)
    {
        IConfiguration configuration = new ConfigurationBuilder().AddCommandLine([$"ConnectionStrings:old={Secret}=1",
            .. settings.Split(' ').Select(one => $"OrleansRaft:Copy:Default:{one}")]).Build();
        Exception refusal = Assert.Throws<OrleansConfigurationException>(() => CopySettings.Read(configuration, "Default"));
        Assert.StartsWith($"OrleansRaft:Copy:Default:{problem}", refusal.Message);
        Assert.DoesNotContain(Secret, $"{refusal}");
    }

    [Theory]
    [InlineData("Copy:Defualt:Source=Redis", "no grain storage 'Defualt' has a migration. If it has finished, remove the")]
    [InlineData("Copy=Redis", "OrleansRaft:Copy takes no value")]
    [InlineData("Copy:Other:Source=", null)]
    public void A_source_for_a_storage_that_does_not_move_in_is_refused(string setting, string? problem)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = [$"OrleansRaft:{setting}"] });
        using IHost host = builder.UseOrleans(silo => silo.AddMemoryGrainStorageAsDefault().MoveIntoOrleansRaft()).Build();
        Exception? refusal = Record.Exception(() => host.Services.GetRequiredService<IOptions<OrleansRaftSiloOptions>>().Value);
        if (problem is null) Assert.Null(refusal);
        else Assert.Contains(problem, refusal?.Message);
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_source_that_refuses_the_password_shows_as_a_problem_without_it()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        (LocalServer server, string address) = await OtherStorage.StartRedisServerAsync("--requirepass another");
        await using (server)
        await using (var cluster = new MovingCluster())
        {
            await cluster.DeployAsync(silo =>
            {
                other.AddTo(other.NameAsSource(silo, "Default"), "Default");
                silo.Configuration["ConnectionStrings:old"] = $"{address.Split(',')[0]},password={Secret}";
                silo.MoveIntoOrleansRaft();
            });
            string shown = await ShownAsync(cluster, "problem=The copy has stopped.");
            Assert.DoesNotContain(Secret, shown);
        }
    }

    [ProgramFact("redis-server"), Trait(Tier.Name, Tier.Thorough)]
    public async Task A_complete_copy_runs_again_after_a_start_and_after_the_silo_that_repeated_it_has_died()
    {
        await using OtherStorage other = await OtherStorage.StartRedisAsync();
        await using var cluster = new MovingCluster();
        Action<ISiloBuilder> before = silo => other.AddTo(silo, "Default");
        await cluster.DeployAsync(before);
        await cluster.Grains.GetGrain<IIntegerNote>(1).Write("old");
        await cluster.DeployAsync(before + (silo => silo.MoveIntoOrleansRaft().CopyIntoOrleansRaft(_ => StateSource.Empty)));
        Assert.Contains("equal=0", await ShownAsync(cluster, "copy=complete"));

        await cluster.DeployAsync(before + (silo => other.NameAsSource(silo, "Default").MoveIntoOrleansRaft()));
        await ShownAsync(cluster, "copy=complete .* equal=1");
        var stages = cluster.Silo.GetRequiredKeyedService<MoveStages>("Default");
        await Wait.UntilAsync(async () => !await stages.IsCopyDueAsync(default));

        // Another silo leaves these rows if it starts, begins to copy, and dies.
        await stages.NoteComparedAsync(isComplete: false, default);
        await stages.Rows.WriteAccountAsync(new("copying", DateTimeOffset.UnixEpoch, [], []), default);
        await stages.NoteCopyDueAsync(isDue: true, default);
        await ShownAsync(cluster, "copy=complete");
        Assert.Equal("OK", await cluster.RunAsync("moves finish Default"));

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => cluster.DeployAsync(before
            + (silo => other.NameAsSource(silo, "Default").MoveIntoOrleansRaft().CopyIntoOrleansRaft(_ => other.Source))));
        Assert.Contains("has two sources", $"{refusal}");
    }

    private static async Task<string> ShownAsync(MovingCluster cluster, string pattern)
    {
        string shown = "";
        await Wait.UntilAsync(async () => Regex.IsMatch(shown = await cluster.RunAsync("moves"), pattern), pattern);
        return shown;
    }
}
