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
        // Do not show Npgsql's message. It quotes the unknown keyword, which may really be the rest of a password that
        // contains a semicolon.
        catch (Exception failure) when (failure is ArgumentException or FormatException or KeyNotFoundException)
        {
            return "is not an Npgsql connection string: check its keywords and values, and put a password with a "
                + "semicolon in quotes";
        }
    }
}
