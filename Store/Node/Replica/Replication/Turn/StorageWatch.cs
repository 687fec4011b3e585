using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Checks that the replica's storage answers in time, and that no other process has taken it over. Used only within the
/// replica's turn.
/// </summary>
/// <remarks>
/// If another process can take over the storage, the replica confirms its ownership before it claims that it still
/// leads or still follows its leader. Other messages, such as votes, need no check. They follow a write that would have
/// failed after a takeover, and sending them late is no different from a network delay.
/// </remarks>
internal sealed class StorageWatch(Replica replica)
{
    // Replies that wait for the ownership check. Only the newest per leader is kept, as it supersedes earlier ones.
    private readonly List<OutboundMessage> _replies = [];

    // The newest round in which this leader may count itself only after the ownership check; 0 if there is none.
    private ulong _round;
    private bool _isAsking;

    /// <summary>Says what is wrong with the disk; null while it answers in time.</summary>
    public string? Stall { get; private set; }

    /// <summary>
    /// Makes a leader step down if its disk hangs. Otherwise its heartbeats would keep the group from electing a
    /// working leader.
    /// </summary>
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

    /// <summary>
    /// Starts one ownership check for all replies and rounds that are waiting. Any that are added later wait for the
    /// next check.
    /// </summary>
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
        // The replica's next turn detects and reports the storage problem. The leader's next round triggers another
        // check.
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
