using System.Reflection;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>Keeps a move from finishing with states that expire in Redis, and would stay in the store.</summary>
internal sealed class ProviderExpiry(IGrainStorage other, SiloStates states)
{
    // This package does not reference Orleans' provider for Redis, which holds its options in a field.
    private readonly TimeSpan? _life = other.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
        .Select(member => member.FieldType.GetProperty("EntryExpiry")?.GetValue(member.GetValue(other)) as TimeSpan?)
        .Max();

    /// <param name="state">Null for a row that would be kept, because its grain is not known.</param>
    /// <returns>Null if the state may move.</returns>
    public string? FindProblem(KnownState? state) =>
        _life is null || (state is not null && states.RulesOf(state.Declared.StateClass) is { MayExpire: true })
            ? null
            : $"the provider lets it expire after {_life}, and the store would keep it for good. " + (state is null
                ? "Name its grain with AddState or Choose, or leave it behind"
                : $"Call AddStateExpiry for {state.Declared.StateClass}")
            + ". To keep such states, remove EntryExpiry from the provider's options";
}
