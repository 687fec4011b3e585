using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Tries this build on the states of the latest backup.</summary>
/// <remarks>It chooses, checks and reads the backup as a restore does, but loads it into no store: a backup's rows come
/// in order, so two passes do. The first finds the rows that others refer to.</remarks>
internal sealed class Rehearsal(IServiceProvider services, ProviderRuntime runtime, GrainClasses grains) : IRehearsal
{
    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(2);

    public async Task<bool> RunAsync(RehearsalSettings settings, TextWriter report, TextWriter progress)
    {
        string? keyFile = services.GetOptions<OrleansRaftSiloOptions>().Backup.KeyFile;
        using var source = new BackupSource(settings.Source, keyFile is null ? null : BackupKey.Read(keyFile));
        BackupFile backup = await source.OpenLatestAsync(latest: null, runtime.Now, default)
            ?? throw new BackupException("FileNotFound", "the destination has no backup");
        await report.WriteLineAsync($"Rehearsing on the backup {backup.Name}.");
        return await RunAsync(() => ClusterRestore.ReadDataAsync(backup, default), settings, report, progress);
    }

    /// <param name="read">Reads the rows in the order of their keys.</param>
    public async Task<bool> RunAsync(Func<IAsyncEnumerable<ArraySegment<BackupRow>>> read,
        RehearsalSettings settings, TextWriter report, TextWriter progress)
    {
        using var shared = new SharedRows(services.GetCluster().ServiceId);
        IRehearsedFamilies[] families = [.. ListFamilies(shared.Service)];
        long rows = await VisitAsync(read(), done => $"Read {Findings.Number(done)} rows.", progress, row =>
        {
            if (row.Family != ColumnFamily.Default) return default;
            string key = ProviderKeys.Describe(row.Key);
            shared.Take(key, row.Value);
            foreach (IRehearsedFamilies one in families) one.Learn(key, row.Value);
            return default;
        });
        shared.RequireOwnService();
        StateJson json =
            services.GetKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey) as StateJson
            ?? ActivatorUtilities.CreateInstance<StateJson>(services);
        // A warning may quote a stored value.
        (json.Codecs.Names.Rehearsed, json.Codecs.Log.IsOff) = (shared.Classes, !settings.ShowsValues);
        TypeComparison comparison = Compare(json.Codecs, shared);
        var findings = new Findings(settings);
        using var trials = new StateTrials(runtime, grains, json, services.GetServices<StateRules>(), shared, findings);
        IRehearsedRows[] providers = [ActivatorUtilities.CreateInstance<GrainStateRows>(services, trials),
            .. services.GetServices<RehearsedRows>().Select(make => make(trials))];
        await VisitAsync(read(), done => $"Checked {100 * done / rows} % of the rows.", progress, row =>
        {
            if (Array.Find(families, one => one.Takes(row)) is { } taker) return taker.CheckAsync(row, trials);
            if (row.Family != ColumnFamily.Default) return default;
            string key = ProviderKeys.Describe(row.Key);
            return Array.Find(providers, one => one.Takes(key))?.CheckAsync(key, row.Value) ?? trials.Skip(key);
        });
        await trials.FinishAsync();
        findings.Changes = comparison.FindChanges();
        return findings.Print(report, TypeComparison.ReadAccepted(services.GetService<IConfiguration>()));
    }

    /// <summary>A silo without a grain storage in the store has none.</summary>
    private IEnumerable<IRehearsedFamilies> ListFamilies(string service)
    {
        if (services.GetService<CallCheck>() is not { } calls) yield break;
        yield return new WaitingCallRows(service, calls, services.GetRequiredService<AtomicTypes>());
        yield return ActivatorUtilities.CreateInstance<EntryRows>(services, service);
    }

    private TypeComparison Compare(StateCodecs codecs, SharedRows shared)
    {
        Type[] marked = DeclaredTypes.FindMarked(services.GetOptions<TypeManifestOptions>());
        IEnumerable<StoredRoot> roots = services.GetRequiredService<StoredRoots>().All.Select(one => one.Root);
        var types = new BuildTypes(codecs, marked, roots, shared, shared.HasStreams);
        var comparison = new TypeComparison(codecs, types, shared);
        comparison.BeginLogs(codecs.Names);
        return comparison;
    }

    /// <summary>Visits the rows of the providers.</summary>
    /// <returns>The number of all rows.</returns>
    private async Task<long> VisitAsync(IAsyncEnumerable<ArraySegment<BackupRow>> pages, Func<long, string> describe,
        TextWriter progress, Func<BackupRow, ValueTask> visit)
    {
        (long done, DateTimeOffset due, byte[] root) =
            (0, runtime.Now + ProgressPeriod, ProviderKeys.Encode(ProviderKeys.Root));
        await foreach (ArraySegment<BackupRow> page in pages)
        {
            foreach (BackupRow row in page)
                if (row.Key.Span.StartsWith(root)) await visit(row);
            done += page.Count;
            if (runtime.Now < due) continue;
            await progress.WriteLineAsync(describe(done));
            due = runtime.Now + ProgressPeriod;
        }
        return done;
    }
}
