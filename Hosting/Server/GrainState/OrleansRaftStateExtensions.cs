using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Hosting;

/// <summary>Adds rules for all grain states of one class that the store keeps.</summary>
public static class OrleansRaftStateExtensions
{
    /// <summary>Lets <c>IGrainStates</c> find states by a value. The index changes together with the state.</summary>
    /// <param name="value">
    /// Returns a string, number, date, time, GUID, enum or boolean, a tuple of these, a sequence of up to 256 of those,
    /// or null for none. It must depend only on what the state stores.
    /// </param>
    /// <param name="unique">Whether to refuse a write that gives a state the value of another.</param>
    public static ISiloBuilder AddStateIndex<TState>(
        this ISiloBuilder builder, string name, Func<TState, object?> value, bool unique = false)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentNullException.ThrowIfNull(value);
        StateRules<TState> rules = RulesOf<TState>(builder);
        if (rules.Shapes.Any(shape => shape.Name == name))
            throw new ArgumentException($"The class {typeof(TState)} has an index '{name}' already.", nameof(name));
        rules.Indexes.Add((new IndexShape(typeof(TState).ToString(), name, unique), value));
        return builder;
    }

    /// <summary>Removes each state when this time has passed since its last write.</summary>
    public static ISiloBuilder AddStateExpiry<TState>(this ISiloBuilder builder, TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        StateRules<TState> rules = RulesOf<TState>(builder);
        (rules.TimeToLive, rules.FixedLife, rules.ExpiryId) = (_ => timeToLive, timeToLive, $"{timeToLive:c}");
        return builder;
    }

    /// <summary>Lets each state say how long it lives after its write.</summary>
    /// <param name="timeToLive">Returns null for a state that stays.</param>
    public static ISiloBuilder AddStateExpiry<TState>(this ISiloBuilder builder, Func<TState, TimeSpan?> timeToLive)
    {
        ArgumentNullException.ThrowIfNull(timeToLive);
        StateRules<TState> rules = RulesOf<TState>(builder);
        // Two functions cannot be compared, but the builds of their code can.
        string build = $"{timeToLive.Method.Module.ModuleVersionId:N}{typeof(TState).Module.ModuleVersionId:N}";
        (rules.TimeToLive, rules.FixedLife, rules.ExpiryId) = (timeToLive, null, build);
        return builder;
    }

    /// <summary>
    /// Keeps every version of each state, in the state's own commit, until this time has passed since it was replaced. The history
    /// continues without this call, until <c>kv state stop-history</c>.
    /// </summary>
    /// <param name="keep">1 second to 100 years.</param>
    public static ISiloBuilder AddStateHistory<TState>(this ISiloBuilder builder, TimeSpan keep)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(keep, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(keep, TimeSpan.FromDays(36_525));
        RulesOf<TState>(builder).History = keep;
        return builder;
    }

    /// <summary>
    /// Publishes every write, clear and expiry of these states as a <see cref="StateChanged{TState}"/>, in the state's own commit.
    /// All go to one stream, whose key is <c>changes</c>. The feed continues without this call, until <c>kv state stop-feed</c>.
    /// </summary>
    /// <param name="streamProvider">A name that is given to <c>AddOrleansRaftStreams</c>.</param>
    /// <param name="streamNamespace">Up to 200 characters. Default: the class's name, without its namespace.</param>
    /// <param name="sendExisting">Whether the feed begins with all states that exist.</param>
    public static ISiloBuilder AddStateFeed<TState>(
        this ISiloBuilder builder, string streamProvider, string? streamNamespace = null, bool sendExisting = false)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(streamProvider);
        ArgumentException.ThrowIfNullOrWhiteSpace(streamNamespace ??= typeof(TState).Name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(streamNamespace.Length, 200, nameof(streamNamespace));
        List<FeedRule> feeds = RulesOf<TState>(builder).Feeds;
        if (feeds.Exists(feed => (feed.Provider, feed.Namespace) == (streamProvider, streamNamespace)))
            throw new ArgumentException($"The class {typeof(TState)} has this feed already.", nameof(streamProvider));
        feeds.Add(new(streamProvider, streamNamespace, sendExisting));
        return builder;
    }

    private static StateRules<T> RulesOf<T>(ISiloBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.Services.Where(service => service.ServiceType == typeof(StateRules))
            .Select(service => service.ImplementationInstance).OfType<StateRules<T>>().FirstOrDefault() is { } known)
            return known;
        var rules = new StateRules<T>();
        builder.Services.AddSingleton<StateRules>(rules);
        return rules;
    }
}
