namespace Orleans.Raft.Extensions;

/// <summary>Asks a silo that knows a state's class and its indexes. Each call returns null if no silo does.</summary>
internal interface IStateEditor
{
    /// <param name="value">Null clears the state.</param>
    Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, RecordVersion expected, CancellationToken token);

    /// <summary>Compares a part of an index with the states.</summary>
    /// <param name="after">Null for the first part.</param>
    Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token);
}

/// <param name="Rows">How many states or entries were compared.</param>
/// <param name="Next">Where the next part begins; null after the last.</param>
internal sealed record IndexCheck(int Rows, string[] Problems, byte[]? Next);
