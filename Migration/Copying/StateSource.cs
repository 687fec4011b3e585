using System.Data.Common;
using System.Runtime.CompilerServices;
using StackExchange.Redis;

namespace Orleans.Raft.Migration;

/// <summary>
/// Lists the states that a provider has, which Orleans' providers cannot do. The provider itself then reads them.
/// </summary>
public abstract class StateSource
{
    private protected const int PageStates = 2000;

    private protected StateSource()
    {
    }

    /// <summary>A provider that has never held states of this service.</summary>
    public static StateSource Empty { get; } = new GrainSource(AsyncEnumerable.Empty<GrainId>());

    /// <summary>The table <c>OrleansStorage</c> of Orleans' ADO.NET storage, on PostgreSQL 13 or later.</summary>
    public static StateSource PostgreSql(DbDataSource database) =>
        new PostgreSqlSource(database ?? throw new ArgumentNullException(nameof(database)));

    /// <summary>The keys of Orleans' Redis storage, in their default form.</summary>
    public static StateSource Redis(IConnectionMultiplexer redis) =>
        new RedisSource(redis ?? throw new ArgumentNullException(nameof(redis)));

    /// <summary>For any other provider: all states of the given grains.</summary>
    /// <param name="grains">Is read twice.</param>
    public static StateSource Grains(IAsyncEnumerable<GrainId> grains) =>
        new GrainSource(grains ?? throw new ArgumentNullException(nameof(grains)));

    /// <param name="after">The <see cref="StatePage.Place"/> of an earlier listing; null for the start.</param>
    internal abstract IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, CancellationToken token);

    private sealed class GrainSource(IAsyncEnumerable<GrainId> grains) : StateSource
    {
        internal override async IAsyncEnumerable<StatePage> ListAsync(
            string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
        {
            ILookup<GrainType, KnownState> byType = known.ToLookup(state => state.GrainType);
            await foreach (GrainId[] page in grains.Chunk(PageStates).WithCancellation(token))
            {
                yield return new StatePage([.. page.SelectMany(grain => byType[grain.Type]
                    .Select(state => new ListedState($"{grain}/{state.Name}", [(state, grain)], [state]))
                    .DefaultIfEmpty(new ListedState($"{grain}", [], [])))], Place: null);
            }
        }
    }
}

/// <param name="Place">Where a later listing can go on; null if it must begin again.</param>
internal sealed record StatePage(ListedState[] States, string? Place);

/// <summary>One stored state.</summary>
/// <param name="Candidates">The likely owners.</param>
/// <param name="Fitting">The states that it can be, if the application names the grain.</param>
internal sealed record ListedState(
    string Description, (KnownState State, GrainId Grain)[] Candidates, KnownState[] Fitting)
{
    /// <summary>Whether the grain's key may be another than that of the candidates.</summary>
    public bool IsKeyUnclear { get; init; }

    /// <summary>Whether the source knows that the state has content, so that the provider must find it.</summary>
    public bool HasContent { get; init; }
}
