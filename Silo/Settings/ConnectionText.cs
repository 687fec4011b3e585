using Npgsql;

namespace Orleans.Raft.Silo;

/// <summary>Checks connection strings for Npgsql.</summary>
internal static class ConnectionText
{
    /// <summary>Says what is wrong with a connection string; null if nothing is. The answer does not contain the
    /// connection string, which may hold a password.</summary>
    public static string? ProblemOf(string? text)
    {
        try
        {
            return string.IsNullOrWhiteSpace(new NpgsqlConnectionStringBuilder(text).Host)
                ? "is missing or names no Host"
                : null;
        }
        // Npgsql's message names the unknown keyword, which can be the part of a password after a semicolon.
        catch (Exception failure) when (failure is ArgumentException or FormatException or KeyNotFoundException)
        {
            return "is no connection string of Npgsql: check its keywords and values, and put a password with a "
                + "semicolon in quotes";
        }
    }
}
