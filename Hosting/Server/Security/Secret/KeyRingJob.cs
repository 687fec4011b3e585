using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>
/// Encrypts the stored keys of Data Protection with the current secret. A standby cannot write, so there the job fails
/// while a promotion would end the logins.
/// </summary>
internal sealed class KeyRingJob(KeyRingKeeper keeper, ClusterSecret secrets, ISecretRollout rollout,
    IServiceProviderIsService registered, ProviderRuntime runtime, BackupSettings? backups = null,
    StoreClosure? closure = null)
    : Job("login-keys", TimeSpan.FromSeconds(2))
{
    /// <summary>How often the job reads the rows while nothing has changed that it can see without them.</summary>
    private static readonly TimeSpan ReadPeriod = TimeSpan.FromMinutes(1);

    private (bool IsSecretEverywhere, long Time)? _lastSuccess;

    public override bool IsNeeded => (secrets.Current is not null || backups?.Follow is not null)
        && registered.IsService(typeof(SiloStore));

    public override bool ServesApplication => false;

    public static void AddTo(IServiceCollection services)
    {
        services.AddSingleton(provider => new KeyRingKeeper(
            provider.GetRequiredService<ClusterSecret>(), provider.GetRequiredService<ISecretRollout>(),
            () => provider.GetService<StoreClosure>()?.Reason is null
                ? provider.GetStore()
                : provider.GetRequiredService<ServingDriver>().Client,
            provider.GetRequiredService<ProviderRuntime>()));
        services.AddSingleton<IKeyRingCipher>(provider => provider.GetRequiredService<KeyRingKeeper>());
        services.AddSingleton<ISecretUser>(provider => provider.GetRequiredService<KeyRingKeeper>());
        services.AddSingleton(provider => new KeyRingExposure(
            provider.GetOptions<OrleansRaftSiloOptions>().Backup.To is not null
            && provider.GetRequiredService<ClusterSecret>().Current is null
            && provider.GetService<IHostEnvironment>()?.IsDevelopment() != true));
        services.AddJob<KeyRingJob>();
    }

    public override async Task RunAsync(CancellationToken token)
    {
        if (closure?.Reason is not null)
        {
            if (backups?.Follow is not null && await keeper.FindUnreadableAsync(token) is [_, ..] keys)
                throw new InvalidOperationException($"A promotion would end the logins: {string.Join(". ", keys)}.");
            return;
        }
        bool isSecretEverywhere = rollout.IsEverywhere;
        bool isUpToDate = _lastSuccess is { } last
            && last.IsSecretEverywhere == isSecretEverywhere
            && runtime.Time.GetElapsedTime(last.Time) < ReadPeriod;
        if (isUpToDate) return;

        await keeper.EncryptStoredAsync(token);
        _lastSuccess = (isSecretEverywhere, runtime.Time.GetTimestamp());
    }
}
