using System.Collections.Concurrent;
using System.Collections.Frozen;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>What this silo knows about its service's states: their addresses, classes and rules.</summary>
internal sealed class SiloStates(
    IServiceProvider services, IEnumerable<StateRules> allRules, IEnumerable<IArrivingStates> arriving)
{
    private static readonly Version NewLayoutSince = new(0, 3, 0);

    private readonly string _service = ProviderKeys.Part(services.GetCluster().ServiceId);
    private readonly FrozenDictionary<Type, StateRules> _rules = allRules.ToFrozenDictionary(rules => rules.Class);
    private readonly ConcurrentDictionary<(Type, StateKind?), Lazy<Task>> _registered = [];

    public StateRows Rows => LazyInitializer.EnsureInitialized(ref field, () =>
        new StateRows(services.GetStore(), _service, IsUpgradedAsync)
        {
            Records = services.GetRequiredService<RecordStore>(),
        });

    public IEnumerable<StateRules> AllRules => _rules.Values;

    private (StateKind Kind, Type Class)[] Declared => field ??= [.. DeclaredState.FindAll(services)
        .Select(state => (Kind: KindOf(state.Provider, state.GrainType, state.Name), state.StateClass))
        .Where(state => OptionsOf(state.Kind) is not null)];

    public StateRules<T>? RulesOf<T>() => (StateRules<T>?)_rules.GetValueOrDefault(typeof(T));

    /// <summary>Null if no grain class here shows such a state.</summary>
    public StateRules? RulesOf(StateKind kind) => ClassOf(kind) is not { } type
        ? null
        : _rules.GetValueOrDefault(type)
            ?? (StateRules)Activator.CreateInstance(typeof(StateRules<>).MakeGenericType(type))!;

    public StateKind KindOf(string provider, GrainType type, string name) =>
        new(_service, ProviderKeys.Part(provider), ProviderKeys.Part(type.AsSpan()), ProviderKeys.Part(name));

    public StateAddress AddressOf(string provider, StateRecord state) => StateAddress.Of(
        KindOf(provider, state.Grain.Type, state.Name), state.Grain.Type.AsSpan(), state.Grain.Key.AsSpan(),
        state.Grain.GetUniformHashCode());

    /// <summary>Null if this silo has no such grain storage in the store.</summary>
    public OrleansRaftGrainStorageOptions? OptionsOf(StateKind kind) =>
        services.GetKeyedService<GrainStorageName>(kind.Provider) is { } storage
            ? services.GetOptionsByName<OrleansRaftGrainStorageOptions>(storage.Name)
            : null;

    /// <summary>Null if this silo does not have the index.</summary>
    public IndexKeeper? KeeperOf(StoredIndex index) =>
        _rules.Values.FirstOrDefault(rules => rules.Shapes.Contains(index.Shape)) is { } rules
        && index.Kinds.All(kind => OptionsOf(StateKind.Parse(kind)) is not null)
            ? new IndexKeeper(Rows, index,
                (state, value) => rules.FactsOf(value, OptionsOf(state.Kind)!).Values[index.Shape])
            : null;

    /// <summary>Whether no states are still to come from another provider.</summary>
    public async ValueTask<bool> HasAllAsync(CancellationToken token)
    {
        foreach (IArrivingStates source in arriving)
            if (!await source.HaveArrivedAsync(token)) return false;
        return true;
    }

    /// <summary>
    /// Puts a class's indexes into the catalog, and builds the first page of each, which is all in a new store. A silo
    /// does that once, so that a dropped index stays away. Until all states are in the store, and have
    /// their new keys, it does nothing.
    /// </summary>
    /// <param name="kind">Is covered, beside those that the grain classes show.</param>
    public async ValueTask RegisterAsync(StateRules rules, StateKind? kind, CancellationToken token)
    {
        if (!rules.Shapes.Any() || !await HasAllAsync(token)
            || await Rows.Layout.AdvanceAsync(token) != LayoutStage.Moved) return;
        (Type, StateKind?) key =
            (rules.Class, Array.Exists(Declared, state => state == (kind, rules.Class)) ? null : kind);
        Lazy<Task> work = _registered.GetOrAdd(key, _ => new(() => Task.Run(() => AddIndexesAsync(rules, kind))));
        try
        {
            await work.Value.WaitAsync(token);
        }
        catch (KeyValueException failure)
        {
            _registered.TryRemove(KeyValuePair.Create(key, work));
            // The caller's own write has not been sent.
            if (failure is OutcomeUnknownException) throw new UnavailableException(failure.Message);
            throw;
        }
    }

    private Type? ClassOf(StateKind kind)
    {
        if (Array.Find(Declared, state => state.Kind == kind).Class is { } declared) return declared;
        return OptionsOf(kind) is not null && ProviderKeys.BytesOf(kind.Type) is [_, ..] type
            ? DeclaredState.FindOf(new GrainType(type), services)
                .FirstOrDefault(state => KindOf(state.Provider, state.GrainType, state.Name) == kind)?.StateClass
            : null;
    }

    private async Task AddIndexesAsync(StateRules rules, StateKind? kind)
    {
        // Only the store knows the type arguments of generic grains.
        List<StateKind> stored = await new StateBrowser(Rows.Store).KindsAsync(new(_service), default).ToListAsync();
        string[] kinds = [.. Declared.Select(state => state.Kind).Concat(stored)
            .Where(known => ClassOf(known) == rules.Class)
            .Concat(kind is { } one ? [one] : []).Select(covered => covered.Prefix).Distinct()];
        await Rows.Catalog.ChangeAsync(
            catalog => rules.Shapes.Aggregate(catalog, (all, shape) => all.Add(shape, kinds)), default);
        foreach (IndexShape shape in rules.Shapes)
        {
            if ((await Rows.Catalog.KeepUpAsync(default)).Find(shape) is { Stage: IndexStage.Building, After: "" } index
                && KeeperOf(index) is { } keeper) await keeper.BuildPageAsync(default);
        }
    }

    private async Task<bool> IsUpgradedAsync()
    {
        try
        {
            return (services.GetService<SiloStore>()?.Client ?? Rows.Store) is not KvClient client
                || Version.Parse(await client.GetFormatsAsync()) >= NewLayoutSince;
        }
        catch (UnavailableException)
        {
            // The old layout serves without the controller, and is right in any case.
            return false;
        }
    }
}

/// <summary>A grain storage in the store. Its key among the services is its name as a part of a key.</summary>
internal sealed record GrainStorageName(string Name);

/// <summary>States that move in from another provider.</summary>
internal interface IArrivingStates
{
    ValueTask<bool> HaveArrivedAsync(CancellationToken token);
}
