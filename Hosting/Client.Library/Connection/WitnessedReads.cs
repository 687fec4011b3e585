using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Sends bundles of linearizable reads that leave together. The witnesses in each reply confirm the leaders' claims in
/// the other replies (<see cref="LeaderClaim"/>). A batch that is not confirmed soon is sent again on its own, and its
/// leader then runs a ReadIndex round.
/// </summary>
/// <remarks>
/// Invariant: all batches exist before the first bundle is sent, and no witness outlives this object. Every witness is
/// therefore asked after the reads that it confirms began.
/// Without witnesses, a get takes 1.6 times as much processor time (three silos, 16 or 256 callers).
/// </remarks>
/// <param name="askedAbout">
/// For each grain key, the groups that its silo should testify for. The first bundle for a key takes them.
/// </param>
/// <param name="bundles">How many bundles will be sent.</param>
/// <param name="noteUnconfirmed">Is called when answers had to be dropped for lack of witnesses.</param>
internal sealed class WitnessedReads(
    IWitnessCalls calls, Dictionary<long, List<uint>> askedAbout, int bundles, Action noteUnconfirmed,
        TimeProvider time)
{
    private readonly long _began = time.GetTimestamp();
    private readonly Lock _lock = new();

    // Guarded by the lock.
    private readonly Dictionary<uint, List<Witness>> _witnesses = [];
    private int _underWay = bundles;
    private TaskCompletionSource _nextReply = new();

    /// <summary>Sends one of the bundles, and gives each of its batches a reply.</summary>
    public async Task SendAsync(IReadOnlyList<WaitingBatch> bundle)
    {
        List<uint>? groups;
        lock (_lock) askedAbout.Remove(bundle[0].Gateway.Key, out groups);
        WitnessReplyMessage? reply = null;
        try
        {
            reply = await calls.ReadAndTestifyAsync(bundle, [.. groups ?? []]);
        }
        finally
        {
            NoteReply(reply?.Witnesses ?? []);
        }
        if (reply is null) return;

        Task late = calls.CollectLateAsync(bundle, reply.Answers, reply.Ticket);
        List<Answered> waiting = [];
        for (int i = 0; i < bundle.Count; i++)
            if (reply.Answers[i] is { } answers) waiting.Add(new(bundle[i], answers, ToClaim(reply.Claims[i])));
        await DeliverConfirmedAsync(waiting);
        if (waiting.Count > 0) noteUnconfirmed();
        await Task.WhenAll([late, .. waiting.Select(unconfirmed => calls.SendAloneAsync(unconfirmed.Batch))]);
    }

    private void NoteReply(WitnessMessage[] witnesses)
    {
        TaskCompletionSource heard;
        lock (_lock)
        {
            foreach ((uint group, ulong replica, ulong term, ulong leader) in witnesses)
            {
                if (!_witnesses.TryGetValue(group, out List<Witness>? known)) _witnesses[group] = known = [];
                known.Add(new Witness(new ReplicaId(replica), new Term(term), new ReplicaId(leader)));
            }
            _underWay--;
            (heard, _nextReply) = (_nextReply, new TaskCompletionSource());
        }
        heard.SetResult();
    }

    /// <summary>Delivers answers as they are confirmed. Those not confirmed in time stay in the list.</summary>
    private async Task DeliverConfirmedAsync(List<Answered> waiting)
    {
        TimeSpan took = time.GetElapsedTime(_began);
        TimeSpan limit = took + StragglerWait.After(took);
        while (true)
        {
            List<Answered> confirmed;
            Task? nextReply;
            lock (_lock)
            {
                confirmed = waiting.FindAll(IsConfirmed);
                nextReply = _underWay > 0 ? _nextReply.Task : null;
            }
            foreach (Answered one in confirmed) one.Batch.SetResult(new(GroupReplyStatus.Answered, one.Answers));
            waiting.RemoveAll(static one => one.Batch.Task.IsCompleted);
            TimeSpan left = limit - time.GetElapsedTime(_began);
            if (waiting.Count == 0 || nextReply is null || (left <= TimeSpan.Zero && !nextReply.IsCompleted)) return;
            await StragglerWait.WaitAsync(nextReply, left, time);
        }
    }

    /// <summary>The caller holds the lock.</summary>
    private bool IsConfirmed(Answered one) =>
        one.Claim?.IsConfirmedBy(_witnesses.GetValueOrDefault(one.Batch.Group.Value) ?? []) ?? true;

    private static LeaderClaim? ToClaim(LeaderClaimMessage? claim) => claim is null ? null : new LeaderClaim(
        new Term(claim.Term), new ReplicaId(claim.Leader), Array.ConvertAll(claim.Voters, id => new ReplicaId(id)));

    /// <param name="Claim">Null if the leader has run a ReadIndex round after all.</param>
    private sealed record Answered(WaitingBatch Batch, byte[] Answers, LeaderClaim? Claim);
}

/// <summary>The calls to silos that <see cref="WitnessedReads"/> makes.</summary>
internal interface IWitnessCalls
{
    /// <returns>Null if the call failed. The batches then have their replies.</returns>
    Task<WitnessReplyMessage?> ReadAndTestifyAsync(IReadOnlyList<WaitingBatch> bundle, uint[] askedAbout);

    /// <summary>Fetches the replies to the batches whose answers are null, and gives them to those batches.</summary>
    Task CollectLateAsync(IReadOnlyList<WaitingBatch> bundle, byte[]?[] answers, Guid ticket);

    /// <summary>Sends a batch outside any bundle, and gives it its reply.</summary>
    Task SendAloneAsync(WaitingBatch batch);
}
