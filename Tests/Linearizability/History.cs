namespace Orleans.Raft.Linearizability;

/// <summary>The outcome of an operation, as far as the client knows.</summary>
public enum OperationOutcome
{
    /// <summary>May have taken effect, may do so at any later time, or never.</summary>
    Unknown,

    /// <summary>Answered.</summary>
    Answered,

    /// <summary>Certainly not executed.</summary>
    Refused,
}

/// <summary>One operation of a history.</summary>
/// <param name="Invoked">Its place in the order of all invocations and returns.</param>
/// <param name="Returned">The place of its return in that order; <see cref="long.MaxValue"/> if the outcome is
/// unknown.</param>
/// <param name="InvokedAt">The caller's time, for pictures only.</param>
/// <param name="ReturnedAt">The caller's time; <see cref="long.MaxValue"/> if the outcome is unknown.</param>
public sealed record HistoryEntry(int Id, int Client, Operation Operation, OperationOutcome Outcome, Answer? Answer,
    long Invoked, long Returned, long InvokedAt, long ReturnedAt)
{
    public override string ToString() => $"#{Id} client {Client}: {Operation} = {Outcome switch
    {
        OperationOutcome.Answered => Answer!.Describe(Operation.Kind),
        OperationOutcome.Refused => "refused",
        _ => "unknown",
    }}";
}

/// <summary>
/// Records operations from any number of threads. The order of calls to the recorder is the order of events: call
/// <see cref="Invoke"/> before the operation is sent and <see cref="Complete"/> after its answer came. The clock's
/// resolution does not matter, because times are used only in pictures.
/// </summary>
public sealed class History
{
    private readonly Lock _lock = new();
    private readonly List<HistoryEntry> _entries = [];
    private long _sequence;

    public int Count
    {
        get
        {
            lock (_lock) return _entries.Count;
        }
    }

    /// <summary>Records the start of an operation.</summary>
    /// <returns>Its number, from 0.</returns>
    public int Invoke(int client, Operation operation, long now)
    {
        lock (_lock)
        {
            int id = _entries.Count;
            _entries.Add(new HistoryEntry(id, client, operation, OperationOutcome.Unknown, null, _sequence++,
                long.MaxValue, now, long.MaxValue));
            return id;
        }
    }

    /// <summary>Records the answer to an operation.</summary>
    public void Complete(int id, Answer answer, long now)
    {
        lock (_lock)
        {
            HistoryEntry entry = Open(id);
            if (!answer.Fits(entry.Operation.Kind))
                throw new ArgumentException($"The answer does not fit {entry.Operation}.", nameof(answer));
            _entries[id] = entry with
            {
                Outcome = OperationOutcome.Answered, Answer = answer, Returned = _sequence++, ReturnedAt = now,
            };
        }
    }

    /// <summary>Marks an operation's outcome as unknown for good. This is the same as never completing it.</summary>
    public void Unknown(int id)
    {
        lock (_lock) Open(id);
    }

    /// <summary>Records that an operation was definitely not executed, and never will be.</summary>
    public void Refuse(int id)
    {
        lock (_lock) _entries[id] = Open(id) with { Outcome = OperationOutcome.Refused };
    }

    /// <summary>All operations so far, in order of invocation; pending operations have an unknown outcome.</summary>
    public IReadOnlyList<HistoryEntry> Entries()
    {
        lock (_lock) return [.. _entries];
    }

    private HistoryEntry Open(int id)
    {
        HistoryEntry entry = _entries[id];
        if (entry.Outcome != OperationOutcome.Unknown)
            throw new InvalidOperationException($"{entry} has already ended.");
        return entry;
    }
}
