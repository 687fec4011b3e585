using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Checks patches against the leader's rows before they enter the log. If each replica decided for itself, a damaged one
/// would skip a write that the others apply. Used only within the replica's turn.
/// </summary>
/// <remarks>
/// Invariant: if a patch in the log is marked as fitting, and its base has the named version when it is applied, then it
/// fits on every sound replica. That holds because only a restore can give a key the same version with other bytes.
/// </remarks>
internal sealed class PatchJudge(Replica replica)
{
    /// <summary>An entry's further transactions wait, because a small entry could otherwise take any time and memory.</summary>
    public const int MostBuiltBytes = 2 << 20;

    private EntryId _lastRestoring;

    private GroupState State => replica.State;

    /// <summary>Whether entries that are not applied yet may restore rows. Those of earlier leaders are unknown.</summary>
    private bool MayRestore => !replica.Faults.Has(FaultPoint.PatchPassesRestore) && (State.LastApplied.Term != replica.Core.Term
        || (_lastRestoring.Term == replica.Core.Term && State.LastApplied.Index < _lastRestoring.Index));

    /// <summary>Call it after proposing rows of a backup.</summary>
    public void NoteRestoring() => _lastRestoring = replica.Core.LastEntry;

    /// <summary>Returns a well-formed batch with the verdicts in it. Propose it at once.</summary>
    /// <remarks>A refusal goes through the log too, because the session may hold the answer to an earlier attempt.</remarks>
    /// <param name="built">The bytes that the patches of the batch's entry build so far.</param>
    public ReadOnlyMemory<byte> Judge(ReadOnlyMemory<byte> batch, RequestKind kind, ref long built)
    {
        bool knowsRows = kind != RequestKind.Restore && !MayRestore;
        byte[]? judged = null;
        for (var commands = new CommandBatchReader(batch.Span); commands.MoveNext();)
        {
            ParsedOperation operation = ParsedOperation.Parse(commands.Operation, State.Limits, out _);
            long before = built;
            if (!operation.HasPatch) continue;
            foreach (ParsedWrite write in operation.Writes)
            {
                if (!write.IsPatch) continue;
                var patch = RowPatch.Of(write.Key, write.Value);
                PatchVerdict verdict = before >= MostBuiltBytes ? PatchVerdict.Deferred
                    : knowsRows && built - before <= State.Limits.MaxBatchBytes && Fits(patch, ref built) ? PatchVerdict.Fits
                    : PatchVerdict.Refused;
                if (verdict == patch.Verdict) continue;
                Invariant.Require(batch.Span.Overlaps(write.Value, out int at), "a patch lies outside its batch");
                (judged ??= batch.ToArray())[at] = (byte)verdict;
            }
        }
        return judged is null ? batch : judged;
    }

    private bool Fits(RowPatch patch, ref long built)
    {
        if (!State.TryFindBase(patch, out ReadOnlySpan<byte> old))
        {
            // A commit over several groups is answered before its rows are written, and the next write may follow at once.
            if (State.Transactions.FindPrepared(patch.BaseKey, patch.BaseVersion) is not { } prepared) return false;
            old = prepared.Span;
        }
        built += Math.Max(patch.Length, old.Length);
        return patch.Fits(old) || replica.Faults.Has(FaultPoint.PatchTrustsVersion);
    }
}
