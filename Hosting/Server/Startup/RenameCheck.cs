using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Refuses a silo whose service id, provider, grain type or state has another name than its stored data. The keys
/// contain these names, so the grains would begin empty, and write. Thread-safe.
/// </summary>
internal sealed partial class RenameCheck(Late<RenameSearch> search, Late<DeclaredKinds> kinds,
    Late<IKeyValueStore> store, Late<BackupSettings> settings, IOptions<ClusterOptions> cluster,
    ILogger<RenameCheck> logger, IHostEnvironment? environment = null)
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
        if (!await MayHaveEvidenceAsync()) return null;

        List<(Evidence Evidence, byte[] Key)> found = await FindUnwaivedAsync();
        if (environment?.IsDevelopment() == true) PassReplacedGrains(found);
        IEnumerable<Evidence> all = found.Select(one => one.Evidence);
        if (ServingRules.WhyRefused(all, settings.Value) is { } refusal) return refusal;

        foreach ((Evidence evidence, byte[] key) in found)
        {
            // The waiver lasts, because the new name may get its first row long after the setting is gone.
            await store.GetStore().Transaction().UseReserve().Put(key, "1"u8.ToArray()).CommitAsync();
            LogWaived(logger, evidence.Finding, evidence.Waiver);
        }
        return null;
    }

    /// <summary>Stale reads need no majority. What they find is confirmed before it refuses the silo.</summary>
    private async Task<bool> MayHaveEvidenceAsync()
    {
        try
        {
            return await search.Value.FindAsync(Consistency.Stale).AnyAsync();
        }
        catch (KeyValueException)
        {
            // One group that is down must not keep a build that has passed this check from serving the others.
            List<RecordedKind> served = await kinds.Value.ReadAsync(Consistency.Stale, default);
            if (served is [] || kinds.Value.Own.Except(served.Select(recorded => recorded.Kind)).Any()) throw;
            return false;
        }
    }

    /// <returns>Each finding with the key of the row that would waive it for good.</returns>
    private async Task<List<(Evidence Evidence, byte[] Key)>> FindUnwaivedAsync()
    {
        List<(Evidence, byte[])> found = [];
        await foreach ((Evidence evidence, string left) in search.Value.FindAsync(Consistency.Linearizable))
        {
            string prefix = ProviderKeys.Prefix("waived", cluster.Value.ServiceId, evidence.Waiver);
            byte[] key = ProviderKeys.Encode(prefix + ProviderKeys.Part($"renamed:{left}"));
            if (await store.GetStore().GetAsync(key) is null) found.Add((evidence, key));
        }
        return found;
    }

    /// <summary>A developer replaces grain classes all the time, and loses nothing by that: the old data stays.
    /// </summary>
    private void PassReplacedGrains(List<(Evidence Evidence, byte[] Key)> found)
    {
        string[] replaced = [.. found.Where(one => one.Evidence.IsOfGrain).Select(one => one.Evidence.Finding)];
        if (replaced is []) return;
        found.RemoveAll(one => one.Evidence.IsOfGrain);
        LogReplaced(logger, string.Join(". ", replaced));
    }

    [LoggerMessage(167, LogLevel.Information, "{Findings}. The new grains begin empty, and the old data stays in the "
        + "store. Outside Development, such a build does not start.")]
    private static partial void LogReplaced(ILogger logger, string findings);

    [LoggerMessage(166, LogLevel.Warning,
        "{Finding}. That data stays behind, because BeginEmpty has '{Waiver}'. Remove that after this deployment.")]
    private static partial void LogWaived(ILogger logger, string finding, string waiver);
}
