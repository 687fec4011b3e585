using System.Text.Json;
using System.Text.RegularExpressions;

namespace Orleans.Raft.PostgreSql;

/// <summary>
/// The databases of silos that share slots: one for membership and the slot table, and one per slot, plus the file that
/// lists the slots' databases. All start empty; <c>init-database</c> creates the tables.
/// </summary>
public sealed partial class SlotLayout
{
    private readonly PostgresServer _server;
    private readonly string _name;

    private SlotLayout(PostgresServer server, string name, string database, string file)
    {
        _server = server;
        _name = name;
        Database = database;
        File = file;
    }

    /// <summary>The connection string of the membership database.</summary>
    public string Database { get; }

    /// <summary>The file that lists the slots: <c>slot-1</c> and so on.</summary>
    public string File { get; }

    /// <summary>The silos' command-line arguments.</summary>
    public string[] Arguments => ["--clustering", "postgresql", "--database", Database, "--slots", File];

    /// <param name="name">The name of the membership database, and the prefix of the slots' databases.</param>
    /// <param name="file">Where to write the list of slots.</param>
    public static async Task<SlotLayout> MakeAsync(PostgresServer server, string name, string file, int slots)
    {
        string database = await server.CreatePooledDatabaseAsync(name);
        var rows = new Dictionary<string, object>();
        for (int i = 1; i <= slots; i++)
        {
            rows[$"slot-{i}"] = new
            {
                connection = await server.CreateDatabaseAsync($"{name}_slot_{i}"),
                zone = $"database-{i}",
            };
        }
        await System.IO.File.WriteAllTextAsync(file, JsonSerializer.Serialize(rows));
        return new SlotLayout(server, name, database, file);
    }

    /// <summary>The silo that holds each slot, according to the slot table; empty if there is no table yet.</summary>
    public async Task<IReadOnlyDictionary<string, string>> HoldersAsync()
    {
        string table = await _server.QueryAsync(_name,
            "select convert_from(payload, 'UTF8') from orleans_raft_grain_state");
        return Held().Matches(table).ToDictionary(row => row.Groups["slot"].Value, row => row.Groups["silo"].Value);
    }

    [GeneratedRegex("\"Slot\":\"(?<slot>[^\"]+)\"[^{}]*\"Holder\":{[^{}]*\"Silo\":\"(?<silo>[^\"]+)\"")]
    private static partial Regex Held();
}
