using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Finds the class of a kind of states, which its keys do not show.</summary>
internal sealed class StateClasses(SiloStates states, GrainClasses grains, Late<IClusterManifestProvider> manifests,
    Late<IClusterMembershipService> membership, Late<GrainClassMap> classes)
{
    private const int AtOnce = 256;

    private (StateKind Kind, Type Class)[] Declared => field ??= [.. grains.FindStates()
        .Select(state => (Kind: states.KindOf(state.Provider, state.GrainType, state.Name), state.StateClass))
        .Where(state => states.OptionsOf(state.Kind) is not null)];

    private IKeyValueStore Store => states.Rows.Store;

    /// <summary>Null if this silo does not know it.</summary>
    public async ValueTask<Type?> FindAsync(StateKind kind, CancellationToken token)
    {
        if (states.OptionsOf(kind) is not { } options) return null;
        if (FindDeclared(kind) is { } declared) return declared;
        string? noted = await ReadNoteAsync(kind, token);
        if (await states.FindRulesAsync(noted, token) is { } known) return known.Class;
        // Version 0.2.0 has left no note, but Orleans' JSON names the class.
        await foreach ((StateAddress address, _) in
            new StateBrowser(Store).ScanAsync(kind.Prefix, keysOnly: true, after: null, token))
        {
            try
            {
                if (await states.Rows.ReadAsync(address, token) is not { Value: { } value }) continue;
                Type? named = options.Deserialize<object>(value)?.GetType();
                return noted is null || (named is not null && await states.Names.MeansAsync(noted, named, token))
                    ? named
                    : null;
            }
            catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
            {
                // This format can only be read by a caller that knows the class.
                return null;
            }
        }
        return null;
    }

    /// <summary>Lists this silo's grain types that declare a state of this class.</summary>
    public IEnumerable<GrainType> GrainTypesOf(Type stateClass) => Declared.Where(state => state.Class == stateClass)
        .Select(state => ProviderKeys.BytesOf(state.Kind.Type)).OfType<byte[]>().Select(type => new GrainType(type));

    public IEnumerable<DeclaredState> FindDeclared(GrainType type) => grains.FindStates(type);

    public bool HasGrainType(GrainType type) => classes.Value.TryGetGrainClass(type, out _);

    /// <summary>Whether it is certain that no active silo has a kind's grain class.</summary>
    public bool IsRemoved(StateKind kind)
    {
        if (ProviderKeys.BytesOf(kind.Type) is not [_, ..] bytes) return false;
        var type = new GrainType(bytes);
        if (GenericGrainType.TryParse(type, out GenericGrainType generic))
            type = generic.GetUnconstructedGrainType().GrainType;
        ClusterManifest cluster = manifests.Value.Current;
        return !HasGrainType(type) && membership.Value.CurrentSnapshot.Members
            .Where(member => member.Value.Status == SiloStatus.Active)
            .All(member => cluster.Silos.TryGetValue(member.Key, out var silo) && !silo.Grains.ContainsKey(type));
    }

    /// <summary>Lists the prefixes of all kinds with this class, whether they have states or not.</summary>
    public async Task<string[]> KindsOfAsync(Type stateClass, CancellationToken token)
    {
        // Only the store knows the type arguments of generic grains, and the states that grains make themselves.
        HashSet<StateKind> kinds = [.. Declared.Where(state => state.Class == stateClass).Select(state => state.Kind)];
        await foreach (StateKind[] some in new StateBrowser(Store).KindsAsync(new(states.Rows.Service), token)
            .Where(kind => states.OptionsOf(kind) is not null).Chunk(AtOnce))
        {
            bool[] fits = await Together.AllAsync(some.Select(async kind =>
                FindDeclared(kind) is null && await ReadNoteAsync(kind, token) is { } noted
                    ? await states.Names.MeansAsync(noted, stateClass, token)
                    : await FindAsync(kind, token) == stateClass));
            kinds.UnionWith(some.Where((_, position) => fits[position]));
        }
        return [.. kinds.Select(kind => kind.Prefix)];
    }

    /// <summary>Stores a kind that other silos cannot list by themselves, so that a later index covers it.</summary>
    public async Task NoteAsync(StateKind kind, Type stateClass, CancellationToken token)
    {
        string name = await states.Names.FindAsync(stateClass, token);
        if (!Declared.Contains((kind, stateClass))
            && !await states.Names.MeansAsync(await ReadNoteAsync(kind, token), stateClass, token))
            await Store.PutAsync(kind.ClassKey, RowFormat.Write(writer => writer.Write(name)), default, token);
    }

    public async Task<string?> ReadNoteAsync(StateKind kind, CancellationToken token) =>
        await Store.GetAsync(kind.ClassKey, default, token) is { } row
            ? RowFormat.Read(kind.ClassKey, row, reader => reader.ReadString())
            : null;

    /// <summary>Null unless a grain class declares the state.</summary>
    public Type? FindDeclared(StateKind kind)
    {
        if (Array.Find(Declared, state => state.Kind == kind).Class is { } declared) return declared;
        return ProviderKeys.BytesOf(kind.Type) is [_, ..] type
            ? grains.FindStates(new GrainType(type)).FirstOrDefault(
                state => states.KindOf(state.Provider, state.GrainType, state.Name) == kind)?.StateClass
            : null;
    }
}
