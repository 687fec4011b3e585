using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Raises the group's feature level to the cluster's by proposing an entry. Used only within the replica's turn.
/// </summary>
internal sealed class GroupLevel(Replica replica)
{
    private static readonly TimeSpan LevelPatience = TimeSpan.FromSeconds(1);

    private TimeSpan? _levelProposedAt;
    private int _toldLevel;

    private int Number => replica.State.Level.Number;

    private int Wanted => Math.Min(replica.Host.Level, FeatureLevel.Highest.Number);

    /// <summary>Whether this replica leads, and its group has a lower level than the cluster.</summary>
    /// <remarks>A frozen group must not change. It gets the level from the target of its merge, or after it is thawed.
    /// </remarks>
    public bool IsDue =>
        Number < Wanted && replica.Core.Role == Role.Leader && !replica.AwaitsBase && !replica.State.IsFrozen;

    /// <summary>Proposes the cluster's level if that is due.</summary>
    public void Raise()
    {
        if (!IsDue || replica.Now - _levelProposedAt < LevelPatience) return;
        _levelProposedAt = replica.Now;
        replica.Core.ProposeLevel(FeatureLevel.Of(Wanted).Encode(), replica.Now);
    }

    /// <summary>
    /// Reports the group's feature level to the node, since the cluster's level must be at least as high.
    /// </summary>
    public void TellNode()
    {
        if (_toldLevel == Number) return;
        _toldLevel = Number;
        replica.Host.LearnLevel(_toldLevel);
    }

    /// <summary>
    /// Whether a batch needs a higher feature level than the group has. Clients do not wait for the level, so this
    /// happens until a new or upgraded group has reached it. The batch is answered Busy, and its client retries.
    /// </summary>
    public bool IsTooLowFor(ReadOnlySpan<byte> batch, BatchNeeds needs)
    {
        if (Number >= FeatureLevel.Release040) return Number < needs.Level;
        var commands = new CommandBatchReader(batch);
        StoreLimits limits = replica.State.Limits;
        while (commands.MoveNext())
            if (ParsedOperation.Parse(commands.Operation, limits, out _).Level > Number) return true;
        return false;
    }
}
