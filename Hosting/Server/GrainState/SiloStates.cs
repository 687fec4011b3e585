using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Serialization.Configuration;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>What this silo knows about its service's states: their addresses, classes and rules.</summary>
internal sealed class SiloStates(
    IServiceProvider services, IEnumerable<StateRules> allRules, IEnumerable<IArrivingStates> arriving)
{
    private readonly string _service = ProviderKeys.Part(services.GetCluster().ServiceId);
    private readonly FrozenDictionary<Type, StateRules> _rules = allRules.ToFrozenDictionary(rules => rules.Class);
    private readonly ConcurrentDictionary<string, KeptStates<StateRecord>> _kept = [];

    public StateRows Rows => LazyInitializer.EnsureInitialized(ref field, () =>
        new StateRows(services.GetStore(), _service, Keys.MayMoveAsync, services.GetRequiredService<RecordStore>())
        {
            Layout = { TryAlone = Keys.TryAloneAsync },
            Roles = { BuildOf = async (shape, token) => (await FindRulesAsync(shape.Class, token))?.BuildOf(shape) },
            HaveArrived = HaveArrivedAsync,
            Written = services.GetRequiredService<WrittenRows>(),
            Brake = { CountSilos = () => services.GetRequiredService<IClusterManifestProvider>().Current.Silos.Count },
        });

    /// <summary>The service id as it is set, and not as a part of a key.</summary>
    public string Service => services.GetCluster().ServiceId;

    public ProviderRuntime Runtime { get; } = services.GetRequiredService<ProviderRuntime>();

    public SlowRequests Slow { get; } = new(services.GetRequiredService<ProviderRuntime>().Time);

    public IEnumerable<StateRules> AllRules => _rules.Values;

    public StateClasses Classes => field ??= ActivatorUtilities.CreateInstance<StateClasses>(services, this);

    public ClassNames Names => field ??= new(this, services.GetOptions<TypeManifestOptions>().WellKnownTypeAliases);

    public IndexRegistrar Indexes => LazyInitializer.EnsureInitialized(ref field, () =>
        ActivatorUtilities.CreateInstance<IndexRegistrar>(services, this));

    public UniqueIndexRollout Rollout => LazyInitializer.EnsureInitialized(ref field,
        () => ActivatorUtilities.CreateInstance<UniqueIndexRollout>(services, this));

    public RecorderRegistrar Recorders => LazyInitializer.EnsureInitialized(ref field,
        () => ActivatorUtilities.CreateInstance<RecorderRegistrar>(services, this));

    public UnfinishedMoves Moves => field ??= new(
        this, services.GetService<OtherProviders>(), services.GetService<ISiloVerdict>(), NewMoveGuard());

    public BuildRecord Build => field ??= services.GetRequiredService<BuildRecord>();

    /// <summary>Null in a silo without a grain storage in the store.</summary>
    public CallCheck? WaitingCalls => services.GetService<CallCheck>();

    public ReceiptPlaces ReceiptPlaces => field ??= new(Rows.Store);

    public KeyConversion Keys => field ??= ActivatorUtilities.CreateInstance<KeyConversion>(services, this);

    public string[] Storages =>
        field ??= [.. services.GetKeyedServices<GrainStorageName>(KeyedService.AnyKey).Select(storage => storage.Name)];

    public MoveGuard NewMoveGuard() => OtherProviders.NewGuard(services);

    public SiloExpiryRules NewExpiryRules() => ActivatorUtilities.CreateInstance<SiloExpiryRules>(services, this);

    public StateRules<T>? RulesOf<T>() => (StateRules<T>?)RulesOf(typeof(T));

    public StateRules? RulesOf(Type stateClass) => _rules.GetValueOrDefault(stateClass);

    /// <summary>Null if this silo does not know the class of such states.</summary>
    public async ValueTask<StateRules?> FindRulesAsync(StateKind kind, CancellationToken token) =>
        await Classes.FindAsync(kind, token) is { } type ? RulesFor(type) : null;

    /// <summary>Empty rules if the class has none.</summary>
    public StateRules RulesFor(Type stateClass) =>
        RulesOf(stateClass) ?? (StateRules)Activator.CreateInstance(typeof(StateRules<>).MakeGenericType(stateClass))!;

    public StateKind KindOf(string provider, GrainType type, string name) =>
        new(_service, ProviderKeys.Part(provider), ProviderKeys.Part(type.AsSpan()), ProviderKeys.Part(name));

    public StateAddress AddressOf(string provider, StateRecord state) => StateAddress.Of(
        KindOf(provider, state.Grain.Type, state.Name), state.Grain.Type.AsSpan(), state.Grain.Key.AsSpan());

    /// <summary>The id of a state's grain. It is shortened if the store lacks the whole.</summary>
    public async ValueTask<(GrainId Id, bool IsShortened)> FindIdAsync(StateAddress address, CancellationToken token)
    {
        (byte[]? type, byte[]? key) = await new StateBrowser(Rows.Store).FindIdAsync(address, token);
        return (new(new GrainType(type ?? Encoding.ASCII.GetBytes(address.Kind.Type)), new IdSpan(key ?? Encoding.ASCII.GetBytes(address.Key))),
            type is null || key is null);
    }

    /// <summary>Null if this silo has no such grain storage in the store.</summary>
    public OrleansRaftGrainStorageOptions? OptionsOf(StateKind kind) =>
        services.GetKeyedService<GrainStorageName>(kind.Provider) is { } storage
            ? services.GetOptionsByName<OrleansRaftGrainStorageOptions>(storage.Name)
            : null;

    /// <summary>The silo must have this grain storage.</summary>
    public StateStore StoreOf(string provider) => services.GetRequiredKeyedService<StateStore>(provider);

    /// <summary>The name of the kind's grain storage, which this silo must have.</summary>
    public string StorageOf(StateKind kind) => services.GetRequiredKeyedService<GrainStorageName>(kind.Provider).Name;

    /// <summary>Null unless this silo takes part in a move of the kind's storage.</summary>
    public IMovingStorage? MoveOf(StateKind kind) =>
        services.GetKeyedService<GrainStorageName>(kind.Provider) is { } storage
            ? services.GetKeyedService<IGrainStorage>(storage.Name) as IMovingStorage
            : null;

    /// <summary>The rows that a move has kept for the kind's storage.</summary>
    public KeptStates<StateRecord> KeptOf(StateKind kind) => _kept.GetOrAdd(kind.Provider,
        _ => new(new KeptRows(Rows.Store, Rows.Records, kind.Move), SourceKeys.Of, Runtime, MoveOf(kind) is not null));

    /// <summary>Whether a state that expires, or is cleared, must leave an empty row.</summary>
    public async ValueTask<bool> KeepsRowsAsync(StateKind kind, CancellationToken token)
    {
        await Moves.RequireFinishedAsync(StorageOf(kind), token);
        return !OptionsOf(kind)!.DeleteStateOnClear || await KeptOf(kind).HasAnyAsync(token);
    }

    /// <summary>Gives the other provider of a move out a change that no grain has made.</summary>
    /// <returns>False if a move needs that, and this silo cannot do it.</returns>
    public async Task<bool> TryMirrorAsync(StateAddress address, CancellationToken token)
    {
        if (!await IsMirroredAsync(address.Kind, token)) return true;
        // A silo that has the storage without the move shows that the move was given up.
        if (MoveOf(address.Kind) is not { } move) return OptionsOf(address.Kind) is not null;
        if (await FindRulesAsync(address.Kind, token) is not { } rules) return false;
        await MirrorAsync(address, rules, move, token);
        return true;
    }

    /// <summary>Null if the store lacks the whole id of a state whose key is shortened.</summary>
    public async Task<GrainId?> FindGrainAsync(StateAddress address, CancellationToken token) =>
        await new StateBrowser(Rows.Store).FindIdAsync(address, token) is ({ } type, { } key)
            ? new GrainId(new GrainType(type), new IdSpan(key))
            : null;

    /// <inheritdoc cref="IOutdatedGrains.DeactivateAsync"/>
    public Task DeactivateAsync(GrainId? grain) =>
        grain is { } id && services.GetService<IOutdatedGrains>() is { } outdated
            ? outdated.DeactivateAsync(id)
            : Task.CompletedTask;

    public async Task<bool> IsMirroredAsync(StateKind kind, CancellationToken token) =>
        await Rows.Store.GetAsync(kind.Move.Mirrors, default, token) is not null;

    public async Task MirrorAsync(StateAddress address, StateRules rules, IMovingStorage move, CancellationToken token)
    {
        if (await new StateBrowser(Rows.Store).FindIdAsync(address, token) is not ({ } type, { } key)
            || ProviderKeys.TextOf(address.Kind.Name) is not { } name)
            throw new InvalidDataException($"The store lacks the whole id or name of the state {address}.");
        await rules.MirrorAsync(move, new StateRecord(new(new GrainType(type), new IdSpan(key)), name), token);
    }

    /// <summary>Finds the rules of a class by its stored name; null if this silo has none.</summary>
    public async ValueTask<StateRules?> FindRulesAsync(string? stateClass, CancellationToken token)
    {
        foreach (StateRules rules in AllRules)
            if (await Names.MeansAsync(stateClass, rules.Class, token)) return rules;
        return null;
    }

    /// <summary>Null if this silo does not have the index, or has another function for it.</summary>
    public async ValueTask<IndexKeeper?> FindKeeperAsync(StoredIndex index, CancellationToken token) =>
        await FindRulesAsync(index.Shape.Class, token) is { } rules && FunctionOf(rules, index) is { } valuesOf
        && await Rows.Roles.RoleOfAsync(Rows.Catalog.Known, index, token) != IndexRole.Foreign
            ? new IndexKeeper(Rows, index, valuesOf)
            : null;

    /// <summary>Null if this silo does not have the index.</summary>
    public IndexChange? ChangeOf(StateRules rules, StoredIndex index) => FunctionOf(rules, index) is { } valuesOf
        ? new IndexChange(Rows, index.Shape, rules.BuildOf(index.Shape)!, valuesOf)
        : null;

    /// <summary>Whether all states have their new keys, and none is still to come from another provider.</summary>
    public async ValueTask<bool> HasAllAsync(CancellationToken token) =>
        Rows.Layout.Known == LayoutStage.Moved && await HaveArrivedAsync(token);

    public async ValueTask<bool> HaveArrivedAsync(CancellationToken token)
    {
        foreach (string storage in Storages) await Moves.RequireFinishedAsync(storage, token);
        foreach (IArrivingStates source in arriving)
            if (!await source.HaveArrivedAsync(token)) return false;
        return true;
    }

    private Func<StateAddress, ReadOnlyMemory<byte>, byte[][]>? FunctionOf(StateRules rules, StoredIndex index) =>
        rules.Shapes.Contains(index.Shape, IndexShape.OfAnyClass)
        && index.Kinds.All(kind => OptionsOf(StateKind.Parse(kind)) is not null)
            ? (state, value) => rules.FactsOf(value, OptionsOf(state.Kind)!).Values[index.Shape]
            : null;
}

/// <summary>A grain storage in the store. Its key among the services is its name as a part of a key.</summary>
internal sealed record GrainStorageName(string Name);

/// <summary>States that move in from another provider.</summary>
internal interface IArrivingStates
{
    ValueTask<bool> HaveArrivedAsync(CancellationToken token);
}
