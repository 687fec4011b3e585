namespace Orleans.Raft.Node;

/// <summary>What the engine's row of a key says, apart from a value that it holds itself.</summary>
/// <param name="Pointer">Null if the row holds its value.</param>
internal readonly record struct StoredRow(RowHeader Header, int ValueBytes, ValuePointer? Pointer);

/// <summary>Where the record of a large value lies.</summary>
internal readonly record struct ValuePointer(ulong File, long Offset, int RecordBytes);
