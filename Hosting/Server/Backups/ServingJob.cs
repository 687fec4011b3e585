using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Shows work of the <see cref="ServingDriver"/> among the silo's jobs.</summary>
internal sealed class ServingJob(IServiceProvider services, string name, Func<BackupSettings, bool> isNeeded,
    Func<ServingDriver, Exception?> findFailure) : Job(name, TimeSpan.FromSeconds(1))
{
    public override bool IsNeeded => isNeeded(services.GetRequiredService<BackupSettings>());

    public override bool ServesApplication => false;

    public override Task RunAsync(CancellationToken token) =>
        findFailure(services.GetRequiredService<ServingDriver>()) is { } failure ? throw failure : Task.CompletedTask;
}
