using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Shows work of the <see cref="ServingDriver"/> among the silo's jobs.</summary>
internal sealed class ServingJob(Late<BackupSettings> settings, Late<ServingDriver> driver, string name,
    Func<BackupSettings, bool> isNeeded, Func<ServingDriver, Exception?> findFailure)
    : Job(name, TimeSpan.FromSeconds(1))
{
    public override bool IsNeeded => isNeeded(settings.Value);

    public override bool ServesApplication => false;

    public static ServingJob Create(IServiceProvider services, string name, Func<BackupSettings, bool> isNeeded,
        Func<ServingDriver, Exception?> findFailure) =>
        ActivatorUtilities.CreateInstance<ServingJob>(services, name, isNeeded, findFailure);

    public override Task RunAsync(CancellationToken token) =>
        findFailure(driver.Value) is { } failure ? throw failure : Task.CompletedTask;
}
