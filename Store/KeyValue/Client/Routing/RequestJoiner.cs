namespace Orleans.Raft.KeyValue;

/// <summary>Has no effect.</summary>
internal sealed record RequestJoinerOptions;
