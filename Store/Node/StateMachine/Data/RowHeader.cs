namespace Orleans.Raft.Node;

/// <summary>A row's version and deadline.</summary>
/// <param name="Version">0 for a row that was written before its group counted versions.</param>
/// <param name="DeadlineMilliseconds">In group time; 0 if the row never expires.</param>
internal readonly record struct RowHeader(ulong Version, long DeadlineMilliseconds = 0);
