using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Checks that the replica's storage answers in time, and that no other process has taken it over. Belongs to the
/// replica's turn.
/// </summary>
/// <remarks>
/// If a takeover is possible, the replica waits for a check before it claims that it still leads or still follows its
/// leader. Other promises need no check: they rest on a fenced write, and sending one late is like a network delay.
/// </remarks>
internal sealed class StorageWatch(Replica replica)
{
    // The newest reply to each leader. It makes earlier replies unnecessary.
    private readonly List<OutboundMessage> _replies = [];

    // The newest round that this leader has not confirmed itself; 0 if there is none.
    private ulong _round;
    private bool _isAsking;

    /// <summary>Says what is wrong with the disk; null while it answers in time.</summary>
    public string? Stall { get; private set; }

    /// <summary>Makes a leader step down if its disk hangs. Its heartbeats would otherwise hold up the group.</summary>
    public void Tick()
    {
        string? stall = replica.Host.DescribeStall();
        if (stall is not null && Stall is null)
            ReplicaLog.Stalled(replica.Logger, replica.Host.Name, replica.Group, replica.Id, stall);
        Stall = stall;
        if (stall is not null && replica.Core.Role == Role.Leader) replica.Core.StepDown(replica.Now);
    }

    public void HoldReply(in OutboundMessage reply)
    {
        ReplicaId to = reply.To;
        _replies.RemoveAll(earlier => earlier.To == to);
        _replies.Add(reply);
    }

    public void HoldRound(ulong round) => _round = round;

    /// <summary>Starts one check for all held replies and rounds. Later ones wait for the next check.</summary>
    public void Ask()
    {
        if (_isAsking || replica.StopReason is not null) return;
        if (_replies.Count == 0 && _round == 0) return;
        _isAsking = true;
        OutboundMessage[] replies = [.. _replies];
        ulong round = _round;
        _replies.Clear();
        _round = 0;
        _ = AskAsync(replies, round);
    }

    private async Task AskAsync(OutboundMessage[] replies, ulong round)
    {
        bool isConfirmed = true;
        try
        {
            await replica.Host.Storage.ConfirmAsync();
        }
        // The replica's next turn finds out what is wrong with the storage, and says so. The leader's next round asks
        // again.
        catch (Exception failure) when (failure is FencedException or IOException)
        {
            isConfirmed = false;
        }
        replica.Post(new ContinuationInput(_ => OnAnswer(isConfirmed ? replies : [], isConfirmed ? round : 0)));
    }

    private void OnAnswer(OutboundMessage[] replies, ulong round)
    {
        _isAsking = false;
        foreach (OutboundMessage reply in replies) replica.Send(reply.To, reply.Message);
        if (round != 0) replica.Core.ConfirmRound(round, replica.Now);
    }
}
