using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Records the build even if it writes nothing, with the names of the classes that its grains declare. A
/// state that no grain touches before the next deployment then survives a rename too.</summary>
internal sealed class MemberNamesJob(IOptions<ClusterOptions> cluster, Late<IKeyValueStore> applicationStore,
    Late<BuildRecord> record, Late<ITypeCheck> types, Late<DeclaredKinds> kinds,
    Named<IGrainStorageSerializer> serializers) : Job("member-names", TimeSpan.FromSeconds(1))
{
    private static readonly string[] Kinds =
        ["grains", "state", "transactional", "events", "journals", "reminders", "streams"];

    /// <summary>Null if the silo keeps only its reminders in the store.</summary>
    private StateCodecs? Codecs => (serializers.Find(OrleansRaftStateOptions.JsonSerializerKey) as StateJson)?.Codecs;

    public override async Task RunAsync(CancellationToken token)
    {
        BuildRecord build = record.Value;
        if (await MayWriteAsync(token))
        {
            await build.RequireStoredAsync(token);
            if (types.OrNull is { } check) await check.RecordUsedAsync(token);
            if (Codecs is { } codecs) await codecs.Names.SaveAllAsync(token);
        }
        // Another build may store the first data, and a rollback to this one must then not look like a rename.
        if (build.IsStored || kinds.Value.Own is []) Pause = TimeSpan.FromMinutes(1);
    }

    /// <summary>A restore needs an empty store, and must not meet rows that are newer than its own.</summary>
    private async Task<bool> MayWriteAsync(CancellationToken token)
    {
        IKeyValueStore store = applicationStore.Value.ForProviders();
        var one = new ScanOptions(Consistency: Consistency.Stale, Limit: 1) { KeysOnly = true };
        foreach (string kind in Kinds)
        {
            var states = KeyRange.Prefix(ProviderKeys.Prefix(kind, cluster.Value.ServiceId));
            if (await store.ScanAsync(states, one, token).AnyAsync(token))
                return await store.GetAsync(
                    ClusterRestore.MarkerKey, new ReadOptions(Consistency: Consistency.Stale), token) is null;
        }
        return false;
    }
}
