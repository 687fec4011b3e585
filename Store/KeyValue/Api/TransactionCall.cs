namespace Orleans.Raft.KeyValue;

/// <summary>A condition of a callback's transaction, as far as the <see cref="TransactionLoop"/> needs it.</summary>
/// <param name="Key">The key, or the start of the range.</param>
/// <param name="End">Null for one key, and empty for an open range.</param>
internal readonly record struct Premise(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? End = null)
{
    /// <summary>
    /// What the callback itself has required of the key, as text; null if a read has added the condition.
    /// </summary>
    public string? Demand { get; init; }

    public bool CoversAny(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        foreach (ReadOnlyMemory<byte> key in keys)
        {
            bool covers = End is { } end
                ? TransactionRules.IsWithin(key.Span, Key.Span, end.Span)
                : key.Span.SequenceEqual(Key.Span);
            if (covers) return true;
        }
        return false;
    }
}

/// <summary>Why an attempt must be repeated.</summary>
/// <param name="IsWritten">Whether the callback has read the key and writes it, so that it competes with its
/// like.</param>
/// <param name="HasYielded">Whether the attempt was not committed, because other callbacks contend for the key.</param>
internal readonly record struct Loss(ReadOnlyMemory<byte> Key, bool IsWritten, bool HasYielded = false);

/// <summary>Decides for the attempts of one call whether they commit, and whether a conflict ends the call.</summary>
/// <param name="lines">Null if the call takes no turns.</param>
internal sealed class TransactionCall(TurnLines? lines)
{
    /// <summary>
    /// Only so many conditions are compared with the writes, so that a large transaction stays cheap.
    /// </summary>
    private const int MaxPremises = 16;

    private TurnLines? _lines = lines;
    private List<ulong>? _claims;
    private Premise? _failedBefore;
    private Loss? _loss;

    /// <summary>
    /// Whether the attempt must not commit, because another callback of this client is changing a key that this one
    /// has read and writes. One of the two would lose, and a stream of new calls would keep a line from moving.
    /// Otherwise the attempt has these keys until <see cref="ReleaseKeys"/>.
    /// </summary>
    public bool Yields(IEnumerable<Premise> premises, IEnumerable<ReadOnlyMemory<byte>> writtenKeys)
    {
        if (_lines is null) return false;
        foreach (Premise premise in premises.Take(MaxPremises))
        {
            if (premise.Demand is not null || !premise.CoversAny(writtenKeys)) continue;
            ulong name = TurnLines.NameOf(premise.Key);
            if (_claims?.Contains(name) == true) continue;
            if (!_lines.TryClaim(name))
            {
                _loss = new Loss(premise.Key, IsWritten: true, HasYielded: true);
                return true;
            }
            (_claims ??= []).Add(name);
        }
        return false;
    }

    /// <summary>Call it after each attempt, however that has ended.</summary>
    public void ReleaseKeys()
    {
        if (_claims is { } claims) _lines!.Release(claims);
        _claims = null;
    }

    /// <summary>
    /// Whether the callback runs again after a condition has failed. It may have derived a condition of its own from a
    /// read that is out of date. So such a condition is final only if it fails in two attempts in a row.
    /// </summary>
    public bool RunsAgainAfter(Premise failed, IEnumerable<ReadOnlyMemory<byte>> writtenKeys)
    {
        if (failed.Demand is not null && _failedBefore is { } before && before.Demand == failed.Demand
            && before.Key.Span.SequenceEqual(failed.Key.Span)) return false;
        _failedBefore = failed;
        _loss = new Loss(failed.Key, IsWritten: failed.Demand is null && failed.CoversAny(writtenKeys));
        return true;
    }

    /// <summary>Why the last attempt must be repeated; null if it has ended the call.</summary>
    public Loss? TakeLoss()
    {
        Loss? loss = _loss;
        _loss = null;
        return loss;
    }

    /// <summary>A call waits in one line at most, so two calls never wait for each other.</summary>
    public void StopYielding() => _lines = null;
}
