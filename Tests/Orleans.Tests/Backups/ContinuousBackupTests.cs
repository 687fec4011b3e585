using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Applications with <c>Backup:Continuous</c>.</summary>
public sealed class ContinuousBackupTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    private string Place => Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_moment_between_two_writes_is_restored_at_the_start_and_by_the_shell()
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await first.Store().PutAsync("a", "before");
        await first.Store().PutAsync("deleted", "before");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        DateTimeOffset between = TimeProvider.System.GetUtcNow();
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await first.Store().PutAsync("a", "after");
        await first.Store().DeleteAsync("deleted");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await _silos.StopAsync(first);

        IHost atStart = await _silos.StartAsync("at-start", options => (options.RestoreFrom, options.RestoreAt) = (Place, between));
        IHost byShell = await _silos.StartAsync("by-shell");
        await byShell.RunAsync(["restore", Place.Replace('\\', '/'), "--at", $"{between.UtcDateTime:yyyy-MM-ddTHH:mm:ss.fff}Z"]);
        IHost latest = await _silos.StartAsync("latest", options => options.RestoreFrom = Place);

        Assert.Equal(("before", "before"), await ReadAsync(atStart));
        Assert.Equal(("before", "before"), await ReadAsync(byShell));
        Assert.Equal(("after", null), await ReadAsync(latest));

        static async Task<(string?, string?)> ReadAsync(IHost host) =>
            ((await host.Store().ReadAsync("a"))?.Text, (await host.Store().ReadAsync("deleted"))?.Text);
    }

    [Fact]
    public async Task One_state_is_restored_as_of_a_moment()
    {
        IHost silo = await _silos.StartShippingAsync("first", Place);
        await silo.Alarm().Arm("before");
        await RestoreAtStartTests.WaitForBackupAsync(silo);
        string between = $"{TimeProvider.System.GetUtcNow().UtcDateTime:yyyy-MM-ddTHH:mm:ss.fff}Z";
        await RestoreAtStartTests.WaitForBackupAsync(silo);
        await silo.Alarm().Arm("after");
        await RestoreAtStartTests.WaitForBackupAsync(silo);

        await silo.RunAsync(["state", "restore", "alarm", "0", "--from", Place.Replace('\\', '/'), "--at", between]);
        Assert.Contains("before", await silo.RunAsync(["state", "get", "alarm", "0"]));
    }

    [Fact]
    public async Task Backups_and_the_health_show_the_span_and_the_seconds_at_risk()
    {
        IHost silo = await _silos.StartShippingAsync("first", Place);
        await silo.Store().PutAsync("a", "1");
        await RestoreAtStartTests.WaitForBackupAsync(silo);
        await silo.ReachAsync(HealthStatus.Healthy);

        const string Span = @"continuous first=\S+Z every_cut_from=\S+Z last=\S+Z at_risk_seconds=\d+ files=[1-9]\d* bytes=[1-9]";
        Assert.Matches(Span, await silo.RunAsync(["backups"]));
        await silo.WaitForStatusAsync(Span);
        Assert.Matches(@"log first=\S+Z last=\S+Z files=[1-9]\d* bytes=\d+ restorable=yes", await silo.RunAsync(["backups", Place.Replace('\\', '/')]));
        await RaftTestCluster.WaitAsync("the health knows the backup",
            async () => (await silo.BackupHealthAsync()).Description!.EndsWith(" s of writes are at risk", StringComparison.Ordinal));
    }

    [Theory]
    [Trait(Tier.Name, Tier.All)]
    [InlineData(true, @"log first= last= .* restorable=no")]
    [InlineData(false, @"kind=full bytes=\d+ restorable=no")]
    public async Task A_full_backup_that_is_cut_short_is_not_listed_as_restorable(bool isContinuous, string line)
    {
        IHost first = await _silos.StartShippingAsync("first", Place, isContinuous);
        await RaftTestCluster.WaitAsync("there is a good backup",
            async () => !(await first.RunAsync(["backups"])).Contains("(0 backups)", StringComparison.Ordinal));
        await _silos.StopAsync(first);
        IHost other = await _silos.StartAsync("other");
        string[] list = ["backups", Place.Replace('\\', '/')];
        Assert.Contains("restorable=yes", await other.RunAsync(list));

        foreach (string path in Directory.GetFiles(Place, "*", SearchOption.AllDirectories))
        {
            if (isContinuous && Path.GetFileName(Path.GetDirectoryName(path)) != "full") continue;
            await using FileStream file = File.OpenWrite(path);
            file.SetLength(Math.Max(0, file.Length - 1));
        }

        Assert.Matches(line, await other.RunAsync(list));
    }

    [Theory]
    [InlineData("Backup:Continuous=yes", "Backup:Continuous is 'yes'; it must be true or false")]
    [InlineData("Backup:Continuous=true", "Backup:Continuous is 'true'; it must be left out without Backup:To")]
    [InlineData("Backup:Continuous=true Backup:To=b Backup:Keep=5", "Backup:Keep is '5'; it must be a time with a unit")]
    [InlineData("Backup:ShipEvery=often", "Backup:ShipEvery is 'often'; it must be a time")]
    [InlineData("Backup:KeepAll=0s", "Backup:KeepAll is '0s'; it must be a time")]
    [InlineData("Backup:KeepAll=7", "Backup:KeepAll is '7'; it must be a time with a unit")]
    [InlineData("Follow=b RestoreFrom=b", "RestoreFrom must be left out with Follow")]
    [InlineData("Follow=ftp://b", "Follow: the destination of backups must be")]
    [InlineData("Backup:To=azure://b?region=west", "Backup:To: the destination of backups must be")]
    public void A_bad_setting_is_refused(string settings, string message)
    {
        using IHost host = new HostBuilder()
            .ConfigureAppConfiguration(configuration => configuration.AddCommandLine([.. settings.Split(' ').Select(one => $"OrleansRaft:{one}")]))
            .UseOrleans(silo => silo.UseOrleansRaft()).Build();
        Assert.StartsWith($"OrleansRaft:{message}",
            Assert.Throws<OptionsValidationException>(() => host.Get<IOptions<OrleansRaftSiloOptions>>().Value).Message);
    }
}
