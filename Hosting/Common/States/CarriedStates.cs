using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.Common;

/// <summary>Decides whether a migrating activation takes its states along. Used only within the grain's turns.
/// </summary>
/// <remarks>Orleans carries a state in its binary format, with its ETag but only with the members that the sender's
/// build has. A build with more members would overwrite their stored values, so it must read the state instead.
/// </remarks>
internal sealed class CarriedStates(IGrainContext grain)
{
    private const string BuildKey = "orleans.raft.build";
    private const string LeftBehindKey = "orleans.raft.left-states";

    // Orleans' own keys: that of each state, and the one that keeps a Grain<TState> from reading its state.
    private const string StatePrefix = "state.";
    private const string IsCarriedKey = "grain-state-migrated";

    private string[] _names = [];
    private bool _mayLackMembers;

    /// <summary>Differs between builds whose generated serializers differ.</summary>
    private long Build => grain.ActivationServices.GetRequiredService<IOptions<TypeManifestOptions>>().Value.Serializers
        .Select(codec => codec.Module).Distinct()
        .Aggregate(0L, (all, module) => all ^ BitConverter.ToInt64(module.ModuleVersionId.ToByteArray()));

    /// <summary>Whether the activation has read or brought any state.</summary>
    public bool HasStates => _names is not [];

    public static CarriedStates Of(IGrainContext grain)
    {
        if (grain.GetComponent<CarriedStates>() is not { } states) grain.SetComponent(states = new(grain));
        return states;
    }

    /// <param name="lacksMembers">Whether the stored state has members that this build lacks.</param>
    public void NoteRead(string name, bool lacksMembers)
    {
        if (!_names.Contains(name)) _names = [.. _names, name];
        _mayLackMembers |= lacksMembers;
    }

    /// <summary>Makes the next activation read all states, which drops their unsaved changes together.</summary>
    /// <remarks>The first value of a key counts, so call it before the states take their turn.</remarks>
    public void LeaveBehind(IDehydrationContext context)
    {
        context.TryAddValue(LeftBehindKey, true);
        if (_names is not []) context.TryAddValue(IsCarriedKey, false);
        foreach (string name in _names) context.TryAddValue<string>(StatePrefix + name, null);
    }

    /// <returns>Whether the states move with the activation.</returns>
    public bool Dehydrate(IDehydrationContext context)
    {
        if (_mayLackMembers) LeaveBehind(context);
        else if (_names is not []) context.TryAddValue(BuildKey, Build);
        return !_mayLackMembers;
    }

    public void Rehydrate(IRehydrationContext context)
    {
        if (context.TryGetValue(LeftBehindKey, out bool _)) return;
        _names = [.. context.Keys.Where(key => key.StartsWith(StatePrefix, StringComparison.Ordinal))
            .Select(key => key[StatePrefix.Length..])];
        // The other build may have had more members, and this one has not seen the stored states.
        _mayLackMembers = _names is not [] && !(context.TryGetValue(BuildKey, out long sender) && sender == Build);
    }
}
