using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Storage;

namespace Orleans.Raft.Application.Tests;

[Flags]
internal enum Rules
{
    None = 0,
    Index = 1,
    Expiry = 2,
    History = 4,
    Feed = 8,
}

/// <summary>Makes the calls that need a ledger's class as a type argument.</summary>
internal abstract class LedgerClass
{
    /// <summary>Each class has the rules that its name lists.</summary>
    public static readonly LedgerClass[] All = [.. typeof(Ledger).Assembly.GetTypes()
        .Where(type => type.BaseType == typeof(Ledger))
        .Select(type => (LedgerClass)Activator.CreateInstance(typeof(LedgerClass<>).MakeGenericType(type))!)];

    public abstract Rules Rules { get; }

    /// <summary>Whether the accounts' grains have a collection.</summary>
    public bool Collects { get; private set; }

    public LedgerClass WithCollection()
    {
        var collecting = (LedgerClass)MemberwiseClone();
        collecting.Collects = true;
        return collecting;
    }

    public abstract void AddRules(ISiloBuilder silo);

    public abstract IScriptedGrain GetGrain(IGrainFactory grains, string account);

    /// <summary>Reads the state as a new activation would; null if it does not exist.</summary>
    public abstract Task<Facts?> ReadAsync(IServiceProvider silo, GrainId grain);

    /// <summary>Changes the state as a duplicate activation would.</summary>
    public abstract Task AddFromOutsideAsync(IServiceProvider silo, GrainId grain, int amount);

    /// <summary>The states of an index whose values begin with the prefix, by their accounts.</summary>
    public abstract Task<Dictionary<string, Facts>> QueryAsync(IGrainStates states, string index, string prefix);

    public abstract Task<Dictionary<string, Facts>> ListAsync(IGrainStates states, string prefix);

    /// <summary>The oldest version comes first.</summary>
    public abstract Task<Facts?[]> ReadHistoryAsync(IGrainStates states, GrainId grain);

    /// <summary>Null if the event is one of another class.</summary>
    public abstract FeedItem? TryRead(object feedEvent);
}

internal sealed class LedgerClass<T> : LedgerClass where T : Ledger, new()
{
    private const string StateName = "ledger";

    public override Rules Rules { get; } = Enum.GetValues<Rules>()
        .Where(rule => typeof(T).Name.Contains($"{rule}", StringComparison.Ordinal))
        .Aggregate(Rules.None, (all, rule) => all | rule);

    public override void AddRules(ISiloBuilder silo)
    {
        if (Rules.HasFlag(Rules.Index))
            silo.AddStateIndex<T>("tag", state => state.Tag)
                .AddStateIndex<T>("email", state => state.Email, unique: true);
        if (Rules.HasFlag(Rules.Expiry)) silo.AddStateExpiry<T>(state => state.Life);
        if (Rules.HasFlag(Rules.History)) silo.AddStateHistory<T>(TimeSpan.FromDays(1));
        if (Rules.HasFlag(Rules.Feed)) silo.AddStateFeed<T>(Names.Streams, Names.Feed);
    }

    public override IScriptedGrain GetGrain(IGrainFactory grains, string account) =>
        Collects ? grains.GetGrain<ICollectingGrain<T>>(account) : grains.GetGrain<IScriptedGrain<T>>(account);

    public override async Task<Facts?> ReadAsync(IServiceProvider silo, GrainId grain)
    {
        var state = new GrainState<T>(new());
        await StorageOf(silo).ReadStateAsync(StateName, grain, state);
        return state.RecordExists ? Facts.Of(state.State!) : null;
    }

    public override async Task AddFromOutsideAsync(IServiceProvider silo, GrainId grain, int amount)
    {
        var state = new GrainState<T>(new());
        await StorageOf(silo).ReadStateAsync(StateName, grain, state);
        state.State!.Balance += amount;
        await StorageOf(silo).WriteStateAsync(StateName, grain, state);
    }

    public override Task<Dictionary<string, Facts>> QueryAsync(IGrainStates states, string index, string prefix) =>
        CollectAsync(states.Index<T>(index).RangeAsync(prefix, $"{prefix}~"));

    public override Task<Dictionary<string, Facts>> ListAsync(IGrainStates states, string prefix)
    {
        IAsyncEnumerable<StoredState<T>> all = Collects
            ? states.ListAsync<ICollectingGrain<T>, T>(StateName)
            : states.ListAsync<IScriptedGrain<T>, T>(StateName);
        return CollectAsync(all.Where(found => $"{found.Id.Key}".StartsWith(prefix, StringComparison.Ordinal)));
    }

    public override async Task<Facts?[]> ReadHistoryAsync(IGrainStates states, GrainId grain) =>
        await states.ListVersionsAsync<T>(grain, StateName)
            .Select(version => FactsOf(version.State)).Reverse().ToArrayAsync();

    public override FeedItem? TryRead(object feedEvent) => feedEvent is StateChanged<T> change
        ? new($"{change.Id.Key}", change.Version, FactsOf(change.State), change.IsStateNewer)
        : null;

    private static Facts? FactsOf(T? state) => state is null ? null : Facts.Of(state);

    private static IGrainStorage StorageOf(IServiceProvider silo) =>
        silo.GetRequiredKeyedService<IGrainStorage>("Default");

    private static async Task<Dictionary<string, Facts>> CollectAsync(IAsyncEnumerable<StoredState<T>> states) =>
        await states.ToDictionaryAsync(found => $"{found.Id.Key}", found => Facts.Of(found.State));
}
