using System.Collections.Concurrent;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The indexes, time to live, history and feeds that this silo has for one class of states.</summary>
internal abstract class StateRules : IStateRules
{
    /// <summary>Keeps a deadline within the range of dates.</summary>
    private static readonly TimeSpan LongestLife = TimeSpan.FromDays(365_000);

    public abstract Type Class { get; }

    public abstract IEnumerable<IndexShape> Shapes { get; }

    public bool MayExpire => ExpiryId is not null;

    /// <summary>The life of all states; null if each has its own, or none.</summary>
    public TimeSpan? FixedLife { get; set; }

    /// <summary>The same on two silos only if they have the same rule of expiry; null if there is none.</summary>
    public string? ExpiryId { get; set; }

    /// <summary>How long replaced versions are kept; null if they are not.</summary>
    public TimeSpan? History { get; set; }

    public List<FeedRule> Feeds { get; } = [];

    public bool HasRecorders => History is not null || Feeds.Count > 0;

    public ExpiryRule ExpiryOf(OrleansRaftStateOptions options) => FixedLife is { } life
        ? new(_ => Limit(life), ReadsState: false)
        : new(stored => TimeToLiveOf(stored, options), ReadsState: true);

    /// <summary>Names this build of an index's function; null if the class lacks the index.</summary>
    public abstract string? BuildOf(IndexShape index);

    /// <summary>Reads a stored state with its class.</summary>
    public abstract StateFacts FactsOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options);

    /// <summary>Reads a stored state without the comparison of builds.</summary>
    public abstract Task<object?> ReadAsync(
        StateJson json, ReadOnlyMemory<byte> stored, object holder, CancellationToken token);

    public abstract Task MirrorAsync(IMovingStorage move, StateRecord state, CancellationToken token);

    public abstract Task<StatePage<byte[]>?> FindAsync(StateQueries queries, IndexQuery query, CancellationToken token);

    public abstract Task<object> DecodeAsync(RecordedStates recorded, FeedEvent change, CancellationToken token);

    protected abstract TimeSpan? TimeToLiveOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options);

    protected static TimeSpan? Limit(TimeSpan? life) =>
        life > LongestLife ? LongestLife : life < TimeSpan.Zero ? TimeSpan.Zero : life;
}

internal sealed record FeedRule(string Provider, string Namespace, bool SendsExisting);

internal sealed class StateRules<T> : StateRules, IStateRules<T>
{
    private readonly ConcurrentDictionary<string, string> _builds = [];

    public List<(IndexShape Shape, Func<T, object?> Value)> Indexes { get; } = [];

    public Func<T, TimeSpan?>? TimeToLive { get; set; }

    public override Type Class => typeof(T);

    public override IEnumerable<IndexShape> Shapes => Indexes.Select(index => index.Shape);

    public override string? BuildOf(IndexShape index) =>
        Indexes.Find(own => IndexShape.OfAnyClass.Equals(own.Shape, index)).Value is { } function
            ? _builds.GetOrAdd(index.Name, _ => IndexBuilds.NameOf(function, typeof(T)))
            : null;

    public StateFacts FactsOf(T? state) => new(Indexes.ToDictionary(index => index.Shape,
        index => state is null ? [] : IndexValues.EncodeAll(index.Value(state)), IndexShape.OfAnyClass))
    {
        MayExpire = MayExpire,
        TimeToLive = TimeToLiveOf(state),
    };

    public override StateFacts FactsOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options) =>
        FactsOf(options.Deserialize<T>(stored));

    public override async Task<object?> ReadAsync(
        StateJson json, ReadOnlyMemory<byte> stored, object holder, CancellationToken token) =>
        await json.DeserializeAsync<T>(stored, token, holder);

    public override Task MirrorAsync(IMovingStorage move, StateRecord state, CancellationToken token) =>
        move.MirrorAsync<T>(state, token);

    public override Task<StatePage<byte[]>?> FindAsync(
        StateQueries queries, IndexQuery query, CancellationToken token) =>
        queries.FindKeysAsync<T>(query, token);

    public override Task<object> DecodeAsync(RecordedStates recorded, FeedEvent change, CancellationToken token) =>
        recorded.DecodeAsync<T>(change, token);

    protected override TimeSpan? TimeToLiveOf(ReadOnlyMemory<byte> stored, OrleansRaftStateOptions options) =>
        TimeToLiveOf(options.Deserialize<T>(stored));

    private TimeSpan? TimeToLiveOf(T? state) => state is null ? null : Limit(TimeToLive?.Invoke(state));
}
