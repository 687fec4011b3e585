namespace Orleans.Raft.KeyValue;

/// <summary>How a write depends on the row that it replaces. The numbers are part of the log's format.</summary>
internal enum Derivation : byte
{
    None = 0,

    /// <summary>A new value with the row's deadline.</summary>
    KeepDeadline = 1,

    /// <summary>
    /// The row's number plus an amount, with the row's deadline. A new row gets the write's time to live.
    /// </summary>
    Increment = 2,

    /// <summary>The row's value with a new deadline. A missing row stays missing.</summary>
    Renew = 3,
}
