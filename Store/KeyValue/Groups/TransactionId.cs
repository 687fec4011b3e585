namespace Orleans.Raft.KeyValue;

/// <summary>Names one attempt to commit a transaction over several groups. No id is used twice.</summary>
/// <param name="Client">The id of the client's first session, which no other client has.</param>
/// <param name="Number">Counts the attempts of that client, from <see cref="KvClient.FirstNumber"/> on.</param>
internal readonly record struct TransactionId(ulong Client, ulong Number) : IComparable<TransactionId>
{
    public int CompareTo(TransactionId other) => (Client, Number).CompareTo((other.Client, other.Number));

    public override string ToString() => $"{new SessionId(Client)}.x{Number}";
}
