using Orleans.Raft.Core;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>The events that an activation has staged and not yet written. Used only within the grain's turns.</summary>
/// <remarks>
/// Invariant: an event is stored only with the change that it describes; see <see cref="CommitContent"/>. A write that
/// is repeated after a lost answer expects the same version, so at most one of the attempts is applied.
/// </remarks>
internal sealed class Outbox(Func<string, Publisher> publisherOf)
{
    private const int MostEvents = 1000;
    private const int MostBytes = 512 << 10;

    private static readonly AsyncLocal<object?> s_call = new();

    private readonly EventPlanner _planner = new(publisherOf);

    public List<StagedEvent> Staged { get; init; } = [];

    /// <summary>Is told how many events a write drops because their change was refused.</summary>
    public Action<int>? Dropped { get; init; }

    /// <param name="stateName">Null for the next state that is written.</param>
    /// <param name="isOfState">See <see cref="StagedEvent.IsOfState"/>.</param>
    public void Add(string provider, EventRow row, string? stateName = null, Func<object?, bool>? isOfState = null)
    {
        byte[] bytes = row.Encode();
        if (Staged.Count == MostEvents || Staged.Sum(staged => staged.Row.Length) + bytes.Length > MostBytes)
            throw new ArgumentException($"A grain may stage {MostEvents} events, with {MostBytes} bytes together. This "
                + $"event has {bytes.Length} bytes and was not staged. Write the state first, or make the event "
                + "smaller.");
        Staged.Add(new(provider, bytes) { StateName = stateName, IsOfState = isOfState, Call = s_call.Value ??= new() });
    }

    /// <summary>Drops the newest event that has this stream and content; false if there is none.</summary>
    public bool Remove(string provider, EventRow row)
    {
        int found = Staged.FindLastIndex(staged => staged.Repeats(provider, row));
        if (found >= 0) Staged.RemoveAt(found);
        return found >= 0;
    }

    /// <summary>Lets the events of failed writes go with the next write, whatever it stores.</summary>
    public void KeepAll()
    {
        foreach (StagedEvent staged in Staged) (staged.FailedValue, staged.IsRefused) = (null, false);
    }

    public void Discard(HeldState state) => Staged.RemoveAll(staged => staged.BelongsTo(state));

    /// <inheritdoc cref="IOutbox.Take"/>
    public IStagedEvents? Take(HeldState state)
    {
        if (Staged.Count == 0) return null;
        List<StagedEvent> events = Staged.FindAll(staged => staged.BelongsTo(state));
        foreach (StagedEvent staged in events) (staged.Holder, staged.StateName) = (state.Holder, state.Name);
        return events.Count == 0 ? null : new Write(this, events, publisherOf(events[0].Provider).Runtime.Faults);
    }

    private sealed class Write(Outbox outbox, List<StagedEvent> events, FaultPoints faults) : IStagedEvents
    {
        private CommitContent _commit = CommitContent.Unknown;
        private Action<long>? _noteVersion;

        public bool Accept(CommitContent commit)
        {
            _commit = commit;
            if (events.TrueForAll(staged => staged.FailedValue is null) || faults.Has(FaultPoint.EventOutlivesItsChange))
                return true;
            List<StagedEvent> fresh = events.FindAll(staged => staged.FailedValue is null);
            HashSet<StagedEvent> undone = [.. events.Where(staged => staged.IsRefused && IsUndone(staged))];
            if (undone.Count(Differs) is > 0 and var count) outbox.Dropped?.Invoke(count);
            events.RemoveAll(undone.Contains);
            outbox.Staged.RemoveAll(undone.Contains);
            return !events.Exists(Differs);

            bool Differs(StagedEvent staged) => staged.FailedValue is { } failed && !commit.Repeats(failed);

            // A call that only takes another value and writes again still means its events, so it must say what it wants.
            bool IsUndone(StagedEvent staged) => Differs(staged)
                ? fresh.Count > 0 || staged.Call is null || staged.Call != s_call.Value
                : fresh.Exists(again => again.Repeats(staged.Provider, staged.Decode()));
        }

        public async Task<WritePlan> PlanAsync(byte[] stateKey, long version, bool areAlone, CancellationToken token)
        {
            (WritePlan plan, _noteVersion) = await outbox._planner.PlanAsync(events, stateKey, version, areAlone, token);
            return plan;
        }

        public void NoteCommitted(long version)
        {
            outbox.Staged.RemoveAll(events.ToHashSet().Contains);
            _noteVersion?.Invoke(version);
        }

        public void NoteFailed(bool mustBeUndone)
        {
            foreach (StagedEvent staged in events)
            {
                staged.FailedValue ??= _commit.Fingerprint(mustBeUndone);
                // Another call does not see this failure, so its change may well stay.
                staged.IsRefused |= mustBeUndone && staged.Call is not null && staged.Call == s_call.Value;
            }
        }
    }
}
