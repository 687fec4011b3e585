using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>One node has noticed that another is down, or is back.</summary>
/// <param name="Time">When it noticed that, by its own clock.</param>
/// <param name="Node">The node that is down or back.</param>
public sealed record NodeEvent(DateTimeOffset Time, NodeName Node, bool IsDown, string Text);
