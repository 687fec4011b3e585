namespace Orleans.Raft.KeyValue;

/// <summary>Gives each attempt of a client's transactions an id that no other client uses. Thread-safe.</summary>
internal sealed class TransactionIdSource
{
    private ulong _firstSession, _attempts;

    /// <summary>Whether the client has opened a session, without which it has no ids.</summary>
    public bool HasSession => Volatile.Read(ref _firstSession) != 0;

    /// <summary>Remembers the client's first session, whose id makes the ids of its transactions unique.</summary>
    public void NoteSession(SessionId session) => Interlocked.CompareExchange(ref _firstSession, session.Value, 0);

    /// <param name="firstNumber">See <see cref="KvClient.FirstNumber"/>.</param>
    public TransactionId Next(ulong firstNumber) =>
        new(Volatile.Read(ref _firstSession), firstNumber + Interlocked.Increment(ref _attempts));
}
