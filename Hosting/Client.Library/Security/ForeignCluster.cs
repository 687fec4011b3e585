using System.Text.RegularExpressions;

namespace Orleans.Raft.Client;

/// <summary>Recognizes Orleans' error for a gateway of another cluster. Orleans itself only logs it.</summary>
internal static partial class ForeignCluster
{
    /// <summary>The id that the gateway has; null if the failure is of another kind.</summary>
    public static string? IdIn(Exception failure) => Mismatch().Match(failure.Message) is { Success: true } match
        ? string.Concat(match.Groups[1].Value.Where(letter => !char.IsControl(letter)))
        : null;

    [GeneratedRegex("^Unexpected cluster id \"(.*)\", expected ")]
    private static partial Regex Mismatch();
}
