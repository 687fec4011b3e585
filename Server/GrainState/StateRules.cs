using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>The indexes and the time to live that this silo has for one class of states.</summary>
internal abstract class StateRules
{
    public abstract Type Class { get; }

    public abstract IEnumerable<IndexShape> Shapes { get; }

    public abstract bool MayExpire { get; }

    /// <summary>Reads a stored state with its class.</summary>
    public abstract StateFacts FactsOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options);

    public abstract Task MirrorAsync(IMovingStorage move, StateRecord state, CancellationToken token);

    public abstract Task<((byte[] RowKey, string Place)[] States, string? Next)?> FindAsync(
        StateQueries queries, IndexQuery query, CancellationToken token);
}

internal sealed class StateRules<T> : StateRules
{
    /// <summary>Keeps a deadline within the range of dates.</summary>
    private static readonly TimeSpan LongestLife = TimeSpan.FromDays(365_000);

    public List<(IndexShape Shape, Func<T, object?> Value)> Indexes { get; } = [];

    public Func<T, TimeSpan?>? TimeToLive { get; set; }

    public override Type Class => typeof(T);

    public override IEnumerable<IndexShape> Shapes => Indexes.Select(index => index.Shape);

    public override bool MayExpire => TimeToLive is not null;

    public StateFacts FactsOf(T? state)
    {
        TimeSpan? left = state is null ? null : TimeToLive?.Invoke(state);
        return new StateFacts(Indexes.ToDictionary(
            index => index.Shape, index => state is null ? [] : IndexValues.EncodeAll(index.Value(state))))
        {
            MayExpire = MayExpire,
            TimeToLive = left > LongestLife ? LongestLife : left < TimeSpan.Zero ? TimeSpan.Zero : left,
        };
    }

    public override StateFacts FactsOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options) =>
        FactsOf(options.Deserialize<T>(stored));

    public override Task MirrorAsync(IMovingStorage move, StateRecord state, CancellationToken token) =>
        move.MirrorAsync<T>(state, token);

    public override async Task<((byte[] RowKey, string Place)[] States, string? Next)?> FindAsync(
        StateQueries queries, IndexQuery query, CancellationToken token) =>
        await queries.QueryAsync<T>(query, token) is { } page
            ? ([.. page.RowKeys.Zip(page.States, (key, state) => (key, state.Place))], page.Next)
            : null;
}
