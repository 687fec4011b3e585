namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>Why a database did not do what it was asked.</summary>
internal enum DatabaseFailure
{
    /// <summary>
    /// The database cannot be reached, is starting or stopping, broke the connection, or gave up the transaction. This
    /// is temporary.
    /// </summary>
    Unavailable,

    /// <summary>
    /// The database takes no writes: it is a standby, or was made read-only. This lasts until it accepts writes again.
    /// </summary>
    ReadOnly,

    /// <summary>The database has no room left. This lasts until there is room again.</summary>
    Full,

    /// <summary>
    /// The database is set up so that it may lose what it acknowledges. This lasts until the settings are corrected.
    /// </summary>
    Unsafe,

    /// <summary>
    /// The slot's schema is missing or has another version. The <c>init-database</c> command creates or upgrades it.
    /// </summary>
    Schema,

    /// <summary>This does not seem to be the database that the slot was last written to, so it may lack acknowledged
    /// writes. This is final until an operator accepts the database.</summary>
    Identity,
}

/// <summary>
/// A database call failed. If it was a write, it may or may not have been applied. The message says what happened,
/// where, and what to do.
/// </summary>
internal sealed class DatabaseException(DatabaseFailure failure, string message, Exception? inner = null)
    : IOException(message, inner)
{
    public DatabaseFailure Failure { get; } = failure;

    /// <summary>Whether trying again is useless.</summary>
    public bool IsFinal => Failure is DatabaseFailure.Identity;
}
