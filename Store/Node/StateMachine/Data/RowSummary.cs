namespace Orleans.Raft.Node;

/// <summary>A row without its value. This is all that a write must know about the row that it replaces.</summary>
internal readonly record struct RowSummary(RowHeader Header, int ValueBytes);
