using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Finds the writes of an answered batch that a condition or a lock has refused, and the key that is to blame for each.
/// Used only within the replica's turn.
/// </summary>
internal static class Conflicts
{
    /// <summary>Whether a batch may have conflicts. This is all that a batch without any costs.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> answers)
    {
        for (var answer = new AnswerBatchReader(answers); answer.MoveNext();)
            if (IsRefusal(answer.Status)) return true;
        return false;
    }

    /// <summary>Counts a batch's conflicts, and offers their keys to a sampler.</summary>
    /// <param name="lastLocked">The key whose lock has refused a write last.</param>
    public static int Note(ReadOnlySpan<byte> batch, ReadOnlySpan<byte> answers, GroupState state,
        OperationSampler sampler, ref byte[] lastLocked)
    {
        int count = 0;
        var answer = new AnswerBatchReader(answers);
        for (var commands = new CommandBatchReader(batch); commands.MoveNext() && answer.MoveNext();)
        {
            if (!IsRefusal(answer.Status)) continue;
            ParsedOperation write = ParsedOperation.Parse(commands.Operation, state.Limits, out _);
            ReadOnlySpan<byte> key = answer.Status switch
            {
                AnswerStatus.Conflict => KeyAt(in write, answer.Version.Condition),
                // A transaction's mismatch only asks for the whole value instead of a patch.
                AnswerStatus.Mismatch => write.Kind == OperationKind.CompareAndSet ? write.Key : default,
                _ => FindLocked(in write, state, ref lastLocked),
            };
            if (key.IsEmpty) continue;
            count++;
            sampler.Add(key);
        }
        return count;
    }

    /// <summary>A counter at its bound, such as a rate limit, is not contended, so that refusal is left out.</summary>
    private static bool IsRefusal(AnswerStatus status) =>
        status is AnswerStatus.Conflict or AnswerStatus.Mismatch or LockedAnswer.Status;

    /// <summary>The key at a position among a write's conditions and changes, or else its last key.</summary>
    private static ReadOnlySpan<byte> KeyAt(in ParsedOperation write, int position)
    {
        var keys = new OperationKeys(in write);
        while (keys.MoveNext() && position > 0) position--;
        return keys.Key;
    }

    /// <summary>Empty if the write was refused because a key belongs to another group.</summary>
    private static ReadOnlySpan<byte> FindLocked(
        in ParsedOperation write, GroupState state, scoped ref byte[] lastLocked)
    {
        ReadOnlySpan<byte> locked = default, likely = default;
        for (var keys = new OperationKeys(in write); keys.MoveNext();)
        {
            if (!keys.IsWithin(state.Descriptor)) return default;
            if (locked.IsEmpty && state.Transactions.Locks.Blocks(keys.Family, keys.Key, isWrite: true))
                locked = keys.Key;
            // A write that yields to the line finds no lock. It most likely wants the key that the line waits for.
            if (likely.IsEmpty || keys.Key.SequenceEqual(lastLocked)) likely = keys.Key;
        }
        if (locked.IsEmpty) return likely;
        if (!locked.SequenceEqual(lastLocked)) lastLocked = locked.ToArray();
        return locked;
    }
}
