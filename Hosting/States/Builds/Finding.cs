using System.Text.RegularExpressions;

namespace Orleans.Raft.States;

internal enum FindingKind
{
    Unreadable,
    Unwritable,
    Lost,
    Changed,
    Duplicate,
    RuleFails,
    Orphaned,
    Unrunnable,

    /// <summary>Is listed, but fails no rehearsal.</summary>
    Renamed,
}

/// <param name="Name">The class with its member or index, by which the finding is accepted.</param>
/// <param name="Detail">Has no stored value.</param>
/// <param name="Values">Is printed only on request.</param>
internal sealed partial record Finding(FindingKind Kind, string Name, string? Detail = null, string? Values = null)
{
    /// <summary>The stored name within the class, if it may have been a dictionary's key. It is then a value too.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>A type's name without type arguments, so that it can be typed.</summary>
    public static string NameOf(string type) => TypeArguments().Replace(type, "").Replace('+', '.');

    [GeneratedRegex(@"`\d+|\[.+")]
    private static partial Regex TypeArguments();
}
