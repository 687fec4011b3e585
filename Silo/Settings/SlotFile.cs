using System.Text.Json;
using Orleans.Raft.Core;

namespace Orleans.Raft.Silo;

/// <summary>A slot: a node of the store whose replicas are in a database, in a schema named after the slot.</summary>
/// <param name="Connection">A connection string for Npgsql.</param>
/// <param name="Zone">All slots of one database should have the same zone, and each database a zone of its own, because
/// the replicas of a group are spread over zones.</param>
/// <param name="QuotaMiB">How much the slot may store before writes are refused; null if there is no limit.</param>
internal sealed record Slot(NodeName Name, string Connection, string Zone, int? QuotaMiB = null);

/// <summary>
/// The file that names the slots: <c>{"slot-1": {"connection": "Host=...", "zone": "a"}, ...}</c>. It is a file and not
/// an option because it holds passwords, which other users of the machine should not be able to read.
/// </summary>
internal static class SlotFile
{
    private static readonly JsonSerializerOptions s_format = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        UnmappedMemberHandling = System.Text.Json.Serialization.JsonUnmappedMemberHandling.Disallow,
        AllowDuplicateProperties = false,
    };

    /// <summary>Reads the file; null if something is wrong with it.</summary>
    /// <param name="problem">Says what is wrong. It never shows a connection string.</param>
    public static IReadOnlyList<Slot>? Read(string path, out string problem)
    {
        problem = path.Length == 0 ? "it is empty"
            : path.Contains('\0', StringComparison.Ordinal) ? "the path contains a NUL character"
            : "";
        if (problem.Length > 0) return null;
        try
        {
            Dictionary<string, Row?> rows =
                JsonSerializer.Deserialize<Dictionary<string, Row?>>(File.ReadAllBytes(path), s_format) ?? [];
            if (rows.Count == 0) problem = $"{path} names no slot";
            foreach ((string name, Row? row) in rows)
            {
                if (string.IsNullOrWhiteSpace(name) || string.IsNullOrWhiteSpace(row?.Connection))
                    problem = $"{path}: slot '{name}' has no connection";
                else if (ConnectionText.ProblemOf(row.Connection) is { } wrong)
                    problem = $"{path}: the connection of slot '{name}' {wrong}";
                else if (row.QuotaMiB < 1) problem = $"{path}: the quotaMiB of slot '{name}' must be at least 1";
            }
            return problem.Length > 0
                ? null
                : [.. rows.Select(row => new Slot(
                        new NodeName(row.Key), row.Value!.Connection!, row.Value.Zone ?? "", row.Value.QuotaMiB))
                    .OrderBy(slot => slot.Name)];
        }
        catch (JsonException failure)
        {
            problem = $"{path} is not of the form {{\"slot-1\": {{\"connection\": \"...\", \"zone\": \"...\"}}, ...}} "
                + $"(line {failure.LineNumber + 1})";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            problem = $"{path} cannot be read: {failure.Message}";
        }
        return null;
    }

    private sealed record Row(string? Connection, string? Zone, int? QuotaMiB);
}
