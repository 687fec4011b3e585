using System.Globalization;
using System.Net.Sockets;
using Npgsql;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>Turns an exception of Npgsql into one that says what to do.</summary>
internal static class PostgresErrors
{
    /// <summary>Converts a server or connection error into a storage exception. Returns others unchanged.</summary>
    public static Exception From(Exception exception, string slot) => exception switch
    {
        PostgresException postgres => FromServer(postgres, slot),
        NpgsqlException or IOException or SocketException or TimeoutException or OperationCanceledException
            or ObjectDisposedException when exception is not (DatabaseException or CorruptionException) =>
            new DatabaseException(DatabaseFailure.Unavailable,
                $"{slot} does not answer: {Reason(exception)}. Check that the server runs and can be reached.",
                exception),
        _ => exception,
    };

    private static Exception FromServer(PostgresException exception, string slot)
    {
        string said = $"{slot} refused: {exception.SqlState} {exception.MessageText}";
        return exception.SqlState switch
        {
            PostgresErrorCodes.ReadOnlySqlTransaction => new DatabaseException(DatabaseFailure.ReadOnly,
                $"{said}. Let it take writes again (default_transaction_read_only), or fail over.", exception),
            PostgresErrorCodes.DiskFull => new DatabaseException(DatabaseFailure.Full,
                $"{said}. Free space on the server's disk, or enlarge it.", exception),
            PostgresErrorCodes.InvalidSchemaName or PostgresErrorCodes.UndefinedTable
                or PostgresErrorCodes.UndefinedFunction or PostgresErrorCodes.UndefinedColumn =>
                Schema(slot, said, exception),
            PostgresErrorCodes.InvalidSqlStatementName or PostgresErrorCodes.DuplicatePreparedStatement =>
                SharedSession(slot, exception),
            PostgresErrorCodes.DataCorrupted or PostgresErrorCodes.IndexCorrupted => SlotCorruption.Found(slot,
                exception.TableName ?? "unknown", "unknown", said),
            // A violated constraint, such as a duplicate row, means that the tables are damaged.
            _ when exception.SqlState.StartsWith("23", StringComparison.Ordinal) => SlotCorruption.Found(slot,
                exception.TableName ?? "unknown", exception.Detail ?? "unknown", said),
            // Invalid parameters indicate a bug in this program, so retrying would not help.
            _ when exception.SqlState.StartsWith("22", StringComparison.Ordinal) => exception,
            _ => new DatabaseException(DatabaseFailure.Unavailable, $"{said}. See the server's log.", exception),
        };
    }

    /// <summary>
    /// Whether a server notice says that a commit did not wait for its synchronous standbys. The server reports such a
    /// commit as a success and only adds a warning. The warning's text is localised and its SQLSTATE can be generic, so
    /// it is recognised by its source file, <c>syncrep.c</c>. To be safe, a warning without a source file is treated
    /// the same way.
    /// </summary>
    public static bool IsUnreplicated(PostgresNotice notice) => string.IsNullOrEmpty(notice.File)
        ? notice.InvariantSeverity == "WARNING"
        : notice.File.Contains("syncrep", StringComparison.OrdinalIgnoreCase);

    /// <summary>The error for a prepared statement that is missing, or that another connection has prepared.</summary>
    public static DatabaseException SharedSession(string slot, Exception? inner = null) => new(DatabaseFailure.Unsafe,
        $"{slot} is reached through a pooler that lets connections share the server's sessions. Have it keep one session "
        + "for each connection (pgbouncer: pool_mode = session), or connect to the server itself.", inner);

    public static DatabaseException Schema(string slot, string found, Exception? inner = null) => new(
        DatabaseFailure.Schema, $"{found}. The tables of {slot} are missing or have another version. Create or "
        + "upgrade them: dotnet run --project Silo -- init-database", inner);

    /// <summary>Throws unless the tables are of the version that this program uses.</summary>
    public static void RequireVersion(string slot, int found, int used)
    {
        if (found == used) return;
        string versions = string.Create(CultureInfo.InvariantCulture,
            $"The tables of {slot} have version {found}, and this program uses version {used}");
        throw new DatabaseException(DatabaseFailure.Schema, found > used
            ? $"{versions}: a newer program has upgraded them; start that one."
            : $"{versions}. Upgrade them: dotnet run --project Silo -- init-database");
    }

    private static string Reason(Exception exception) => exception is NpgsqlException { InnerException: { } inner }
        ? $"{exception.Message.TrimEnd('.')} ({inner.Message.TrimEnd('.')})"
        : exception.Message.TrimEnd('.');
}
