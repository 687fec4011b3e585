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
