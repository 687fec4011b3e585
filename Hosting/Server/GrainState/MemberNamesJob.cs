using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Stores the names of the classes that this silo's grains declare. A state that no grain touches before the
/// next deployment then survives a rename too.</summary>
internal sealed class MemberNamesJob(IServiceProvider services) : Job("member-names", TimeSpan.FromSeconds(1))
{
    private static readonly string[] Kinds = ["grains", "state", "transactional", "events"];

    private readonly HashSet<Type> _seen = [];
    private bool _hasSearched;

    private StateCodecs Codecs => ((StateJson)services.GetRequiredKeyedService<IGrainStorageSerializer>(
        OrleansRaftStateOptions.JsonSerializerKey)).Codecs;

    public override async Task RunAsync(CancellationToken token)
    {
        if (await MayWriteAsync(token))
        {
            if (!_hasSearched) AddDeclared();
            _hasSearched = true;
            await Codecs.Names.SaveAllAsync(token);
        }
        Pause = TimeSpan.FromMinutes(1);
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

    private static bool IsOwn(Assembly assembly) => !assembly.IsDefined(typeof(FrameworkPartAttribute));

    private void AddDeclared()
    {
        Type[] grains = [.. services.GetOptions<GrainTypeOptions>().Classes.Where(grain => IsOwn(grain.Assembly))];
        // The serializers that Orleans has generated show the classes that a member of a base type may hold.
        Type[] marked = [.. services.GetOptions<Serialization.Configuration.TypeManifestOptions>().Serializers
            .SelectMany(codec => codec.GetInterfaces()).SelectMany(kind => kind.GenericTypeArguments)
            .Where(type => !type.ContainsGenericParameters && IsOwn(type.Assembly)
                && MemberIds.IsMarked(type)).Distinct()];
        IEnumerable<Type> journaled = grains.SelectMany(MemberIds.Levels)
            .Where(level => level.Namespace == "Orleans.EventSourcing").SelectMany(level => level.GenericTypeArguments);
        foreach (Type state in DeclaredState.FindAll(services).Select(state => state.StateClass).Concat(journaled))
            Add(state, marked, depth: 0);
    }

    /// <param name="depth">A generic class may name ever longer types.</param>
    private void Add(Type type, Type[] marked, int depth)
    {
        if (depth > 32 || type.ContainsGenericParameters || !_seen.Add(type)) return;
        IEnumerable<Type> parts = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        if (MemberIds.IsOwn(type)) parts = parts.Concat(marked.Where(type.IsAssignableFrom));
        if (MemberIds.IsMarked(type)
            && Codecs.Json.Settings.ContractResolver.ResolveContract(type) is JsonObjectContract contract)
        {
            Array.ForEach(ClassRow.Of(contract), Codecs.Names.Add);
            Codecs.Names.Types.Add(contract);
            parts = parts.Concat(contract.Properties.Where(member => !member.Ignored)
                .Select(member => member.PropertyType!));
        }
        Codecs.Names.Types.AddEnum(type);
        if (type.GenericTypeArguments is [{ IsEnum: true } key, _]) Codecs.Classes.NamesOfKeys(key);
        foreach (Type part in parts) Add(part, marked, depth + 1);
    }
}
