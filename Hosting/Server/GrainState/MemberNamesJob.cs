using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Records the build even if it writes nothing, with the names of the classes that its grains declare. A
/// state that no grain touches before the next deployment then survives a rename too.</summary>
internal sealed class MemberNamesJob(IServiceProvider services) : Job("member-names", TimeSpan.FromSeconds(1))
{
    private static readonly string[] Kinds =
        ["grains", "state", "transactional", "events", "journals", "reminders", "streams"];

    /// <summary>Null if the silo keeps only its reminders in the store.</summary>
    private StateCodecs? Codecs => (services.GetKeyedService<IGrainStorageSerializer>(
        OrleansRaftStateOptions.JsonSerializerKey) as StateJson)?.Codecs;

    public override async Task RunAsync(CancellationToken token)
    {
        var build = services.GetRequiredService<BuildRecord>();
        if (await MayWriteAsync(token))
        {
            await build.RequireStoredAsync(token);
            if (services.GetService<ITypeCheck>() is { } types) await types.RecordUsedAsync(token);
            if (Codecs is { } codecs) await codecs.Names.SaveAllAsync(token);
        }
        // Another build may store the first data, and a rollback to this one must then not look like a rename.
        if (build.IsStored || services.GetRequiredService<DeclaredKinds>().Own is []) Pause = TimeSpan.FromMinutes(1);
    }

    /// <summary>A restore needs an empty store, and must not meet rows that are newer than its own.</summary>
    private async Task<bool> MayWriteAsync(CancellationToken token)
    {
        IKeyValueStore store = services.GetStore();
        var one = new ScanOptions(Consistency: Consistency.Stale, Limit: 1) { KeysOnly = true };
        foreach (string kind in Kinds)
        {
            var states = KeyRange.Prefix(ProviderKeys.Prefix(kind, services.GetCluster().ServiceId));
            if (await store.ScanAsync(states, one, token).AnyAsync(token))
                return await store.GetAsync(
                    ClusterRestore.MarkerKey, new ReadOptions(Consistency: Consistency.Stale), token) is null;
        }
        return false;
    }
}
