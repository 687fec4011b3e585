using System.Data.Common;
using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Migration;

/// <summary>
/// Lists the states that a provider has, which Orleans' providers cannot do. The provider itself then reads them.
/// </summary>
public abstract class StateSource
{
    internal const int PageStates = 2000;

    internal StateSource()
    {
    }

    /// <summary>A provider that has never held states of this service.</summary>
    public static StateSource Empty { get; } = new GrainSource(AsyncEnumerable.Empty<GrainId>());

    /// <summary>Sources of one name understand each other's <see cref="StatePage.Place"/>.</summary>
    internal virtual string Name => GetType().Name;

    /// <summary>The table <c>OrleansStorage</c> of Orleans' ADO.NET storage. The driver must take <c>@name</c> for a
    /// parameter.</summary>
    public static StateSource AdoNet(DbDataSource database) =>
        new AdoNetSource(database ?? throw new ArgumentNullException(nameof(database)));

    /// <summary>The same as <see cref="AdoNet"/>.</summary>
    public static StateSource PostgreSql(DbDataSource database) => AdoNet(database);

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
internal sealed record StatePage(ListedState[] States, string? Place)
{
    /// <summary>The page's further rows that belong to other services.</summary>
    public int Foreign { get; init; }

    /// <summary>The page's further rows that hold no state.</summary>
    public int Empty { get; init; }
}

/// <summary>A row as the provider stores it.</summary>
/// <param name="ReadAsync">Reads the serialized state; null or empty if the row holds none.</param>
internal sealed record SourceRow(SourceKey Key, Func<CancellationToken, Task<byte[]?>> ReadAsync);

/// <summary>One stored state.</summary>
/// <param name="Candidates">The likely owners.</param>
/// <param name="Fitting">The states that it can be, if the application names the grain.</param>
internal sealed record ListedState(
    string Description, (KnownState State, GrainId Grain)[] Candidates, KnownState[] Fitting)
{
    /// <summary>Whether the grain may be another than the candidates.</summary>
    public bool IsKeyUnclear { get; init; }

    /// <summary>Null if the source names grains, and not rows.</summary>
    public SourceRow? Row { get; init; }

    /// <summary>Whether the provider would give the row to other grains too.</summary>
    public bool MayBeShared { get; init; }

    /// <summary>Whether only a key such as <c>./a</c> could share it. Its spare may then have any format.</summary>
    public bool IsRarelyShared { get; init; }

    /// <summary>For a row without a grain type: the state's name, and its class or "".</summary>
    public (string Name, string Class)? Untyped { get; init; }
}
