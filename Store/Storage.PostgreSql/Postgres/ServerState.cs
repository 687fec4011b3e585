using System.Globalization;
using Npgsql;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>The settings and identity that a server reports to a new connection.</summary>
/// <param name="Session">The process id of the server backend that answered.</param>
/// <param name="SystemIdentifier">Made by <c>initdb</c>; a server restored from a dump has a different one.</param>
/// <param name="Timeline">Grows when a standby is promoted, or an older state is recovered.</param>
internal sealed record ServerState(
    string Fsync, string FullPageWrites, bool IsInRecovery, string ReadOnly, int Session, long SystemIdentifier,
    int Timeline)
{
    public static async Task<ServerState> ReadAsync(NpgsqlConnection connection, CancellationToken cancellationToken)
    {
        await using NpgsqlCommand command = connection.CreateCommand();
        command.CommandText = SlotSql.Settings;
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync(cancellationToken);
        await reader.ReadAsync(cancellationToken);
        return new ServerState(reader.GetString(0), reader.GetString(1), reader.GetBoolean(2), reader.GetString(3),
            reader.GetInt32(4), reader.GetInt64(5), reader.GetInt32(6));
    }

    /// <summary>Throws unless the server accepts writes and makes them durable before acknowledging them.</summary>
    public void RequireSafe(string slot)
    {
        if (IsInRecovery)
        {
            throw new DatabaseException(DatabaseFailure.ReadOnly,
                $"{slot} is a standby, or still recovering. Connect to the primary server.");
        }
        RequireOn(slot, "fsync", Fsync);
        RequireOn(slot, "full_page_writes", FullPageWrites);
        if (ReadOnly == "on")
        {
            throw new DatabaseException(DatabaseFailure.ReadOnly, $"{slot} takes no writes: "
                + "default_transaction_read_only is on. Set it to off.");
        }
    }

    /// <summary>Throws unless this is the server that the slot was last written to.</summary>
    public void RequireSame(string slot, string name, long systemIdentifier, int timeline)
    {
        if ((SystemIdentifier, Timeline) == (systemIdentifier, timeline)) return;
        string changed = SystemIdentifier != systemIdentifier
            ? $"another server (system identifier {Text((ulong)SystemIdentifier)} instead of "
                + $"{Text((ulong)systemIdentifier)})"
            : $"a promoted or restored server (timeline {Text(Timeline)} instead of {Text(timeline)})";
        throw new DatabaseException(DatabaseFailure.Identity, $"{slot} is now on {changed}. It may lack writes "
            + "that were acknowledged, and must not vote as if it had them. "
            + "Accept the server only if it is a synchronous standby that has taken "
            + $"over, or is otherwise known to have lost nothing: dotnet run --project Silo -- accept-database {name}; "
            + "otherwise replace this slot.");
    }

    private static string Text(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);

    private static void RequireOn(string slot, string setting, string value)
    {
        if (value == "on") return;
        throw new DatabaseException(DatabaseFailure.Unsafe, $"{slot} has {setting} = {value}: acknowledged writes may "
            + $"be lost when its machine fails. Set {setting} to on in postgresql.conf and reload it.");
    }
}
