using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary><c>kv restore</c> in a cluster that serves.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RestoreCommandTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    private string Backup => _silos.DirectoryOf("monday.bak").Replace('\\', '/');

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task States_are_not_restored_under_a_running_application()
    {
        IHost first = await StartAsync("first"), second = await StartAsync("second");
        await first.Alarm().Arm("monday");
        await first.RunAsync(["backup", Backup]);

        Assert.Matches("^ERR Refused: .*RestoreFrom", await second.RunAsync(["restore", Backup], exitCode: 1));

        Assert.Equal(0, await second.Store().CountAsync(KeyRange.Prefix("~orleans/grains/")));
    }

    [Fact]
    public async Task States_are_not_restored_while_a_silo_does_not_say_what_it_runs()
    {
        IHost first = await StartAsync("first"), second = await _silos.StartAsync("second", _ => { }, silo =>
        {
            ContinuousSilos.AddApplication(silo);
            silo.AddOutgoingGrainCallFilter(
                call => call.MethodName == "GetJobs" ? throw new TimeoutException() : call.Invoke());
        });
        await first.Alarm().Arm("monday");
        await first.RunAsync(["backup", Backup]);

        Assert.Matches("^ERR Refused: .* does not answer", await second.RunAsync(["restore", Backup], exitCode: 1));
    }

    [Fact]
    public async Task An_interrupted_restore_keeps_an_application_from_starting_and_fails_if_it_meets_a_newer_key()
    {
        IHost first = await StartAsync("first"), second = await StartAsync("second");
        await first.Store().PutAsync("key", "old");
        await first.RunAsync(["backup", Backup]);
        await InterruptRestoreAsync((KvClient)second.Store());
        await second.Store().PutAsync("key", "new");
        await _silos.StopAsync(second);

        IOException refusal = await Assert.ThrowsAnyAsync<IOException>(() => StartAsync("second"));
        Assert.Contains("add 'unfinished-restore'", refusal.Message);

        second = await StartAsync("second", beginEmpty: "unfinished-restore");
        Assert.StartsWith("ERR RestoreDiffers", await second.RunAsync(["restore", Backup], exitCode: 1));
        Assert.True(await RestoreEnd.FindWaitAsync(second.Store(), TimeSpan.FromHours(1), default) > TimeSpan.Zero);
    }

    private Task<IHost> StartAsync(string folder, string? beginEmpty = null) =>
        _silos.StartAsync(folder, options => options.BeginEmpty = beginEmpty, ContinuousSilos.AddApplication);

    private async Task InterruptRestoreAsync(KvClient client)
    {
        using var source = new Backups.BackupSource(Backup, null);
        var restore = new ClusterRestore(
            client, (await source.OpenLatestAsync(null, TimeProvider.System.GetUtcNow(), default))!);
        await Assert.ThrowsAsync<IOException>(() => restore.RunAsync((_, _) => throw new IOException("interrupted")));
    }
}
