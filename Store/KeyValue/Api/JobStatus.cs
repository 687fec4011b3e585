namespace Orleans.Raft.KeyValue;

/// <summary>How a background job has fared on one silo since that silo started.</summary>
/// <param name="LastSuccess">When a run last ended without an error, with or without work to do.</param>
/// <param name="LastError">The last error, even if later runs have succeeded; null if there was none.</param>
/// <param name="IsFailing">Whether its last run failed. An outage counts only after five minutes.</param>
public sealed record JobStatus(string Name, string Silo, DateTimeOffset? LastSuccess, string? LastError,
    DateTimeOffset? LastErrorAt, bool IsFailing);
