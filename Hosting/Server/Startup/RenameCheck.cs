using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Refuses a silo whose service id, provider, grain type or state has another name than its stored data. The keys
/// contain these names, so the grains would begin empty, and write. Thread-safe.
/// </summary>
internal sealed partial class RenameCheck(IServiceProvider services, ILogger<RenameCheck> logger)
{
    private readonly Lock _lock = new();
    private Task<string?>? _refusal;

    /// <summary>Searches until one search has a result. Call it only when the store answers.</summary>
    /// <returns>Null if the silo may serve.</returns>
    /// <exception cref="KeyValueException">The store cannot answer the search yet.</exception>
    public Task<string?> FindRefusalAsync(CancellationToken token)
    {
        // The first caller may be a grain, whose scheduler and token must not serve the others.
        lock (_lock)
        {
            if (_refusal is null or { IsFaulted: true } or { IsCanceled: true })
                _refusal = Task.Run(CheckAsync, CancellationToken.None);
            return _refusal.WaitAsync(token);
        }
    }

    private async Task<string?> CheckAsync()
    {
        string service = services.GetCluster().ServiceId;
        IKeyValueStore store = services.GetStore();
        bool hasEvidence = false;
        try
        {
            // Stale reads need no majority. What they find is confirmed before it refuses the silo.
            hasEvidence = await new RenameSearch(services, Consistency.Stale).FindAsync().AnyAsync();
            if (!hasEvidence) return null;
            List<(Evidence Evidence, byte[] Key)> waived = [];
            await foreach ((Evidence evidence, string left) in
                new RenameSearch(services, Consistency.Linearizable).FindAsync())
            {
                // The waiver lasts, because the new name may get its first row long after the setting is gone.
                byte[] key = ProviderKeys.Encode(
                    ProviderKeys.Prefix("waived", service, evidence.Waiver) + ProviderKeys.Part($"renamed:{left}"));
                if (await store.GetAsync(key) is not null) continue;
                if (ServingRules.WhyRefused(evidence, services.GetRequiredService<BackupSettings>()) is { } refusal)
                    return refusal;
                waived.Add((evidence, key));
            }
            foreach ((Evidence evidence, byte[] key) in waived)
            {
                await store.Transaction().UseReserve().Put(key, "1"u8.ToArray()).CommitAsync();
                LogWaived(logger, evidence.Finding, evidence.Waiver);
            }
        }
        catch (KeyValueException) when (!hasEvidence)
        {
            // One group that is down must not keep a build that has passed this check from serving the others.
            var kinds = services.GetRequiredService<DeclaredKinds>();
            Dictionary<DeclaredKind, bool> served = await kinds.ReadAsync(Consistency.Stale, default);
            if (served.Count == 0 || !kinds.Own.All(served.ContainsKey)) throw;
        }
        return null;
    }

    [LoggerMessage(166, LogLevel.Warning,
        "{Finding}. That data stays behind, because BeginEmpty has '{Waiver}'. Remove that after this deployment.")]
    private static partial void LogWaived(ILogger logger, string finding, string waiver);
}
