using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>What a silo tells the others about its secret and its callers.</summary>
/// <param name="Secrets">The ids of its secrets, the current one first; null if it has not answered.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.SecretReport")]
internal sealed record SecretReport([property: Id(0)] string Silo, [property: Id(1)] string[]? Secrets)
{
    /// <summary>Whether the silo allows plain traffic.</summary>
    [Id(2)]
    public bool IsOpen { get; init; }

    [Id(3)]
    public bool ListsNone { get; init; }

    [Id(4)]
    public string[] PlainCallers { get; init; } = [];

    /// <summary>The callers that have only a secret other than the current one.</summary>
    [Id(5)]
    public string[] OldCallers { get; init; } = [];
}

/// <summary>
/// Decides when a cluster that has been given a secret stops allowing plain traffic. It has no I/O and no clock.
/// </summary>
internal static class ClosingRules
{
    /// <summary>How long plain clients can keep a cluster open.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromDays(1);

    /// <summary>
    /// A silo allows plain traffic only if it did so at the same kind of address in its last run.
    /// </summary>
    /// <param name="before">Null for a silo with a new directory, or without one.</param>
    public static ClosingState AtStart(Exposure? before, bool isLoopback, bool listsNone = false) => new(before switch
    {
        Exposure.Open => Closing.Open,
        Exposure.Loopback when isLoopback => Closing.Open,
        Exposure.Closed => Closing.Closed,
        _ => Closing.Undecided,
    }, listsNone);

    /// <summary>Names the silos that a closing would cut off, or that would not follow it.</summary>
    /// <param name="current">The id of the deciding silo's current secret.</param>
    public static IEnumerable<string> FindSilosBehind(IEnumerable<SecretReport> reports, string current) =>
        reports.Select(report => report switch
        {
            { Secrets: null } => $"{report.Silo} does not answer",
            { Secrets: [] } => $"{report.Silo} has no secret",
            { Secrets: var ids } when !ids.Contains(current) => $"{report.Silo} lacks the secret {current}",
            { ListsNone: true, IsOpen: true } => $"{report.Silo} still lists 'none' beside its secret",
            _ => null,
        }).OfType<string>();

    /// <summary>Whether only plain clients keep an open cluster from closing.</summary>
    public static bool IsReady(IReadOnlyList<SecretReport> reports, string current) =>
        reports.Any(report => report.IsOpen) && !FindSilosBehind(reports, current).Any();

    /// <summary>Whether a silo closes, and with it the cluster.</summary>
    /// <param name="readyFor">How long <see cref="IsReady"/> has held; null if it does not hold now.</param>
    /// <param name="seenFor">The part of that time for which this silo has run.</param>
    public static bool Closes(IReadOnlyList<SecretReport> reports, string current, TimeSpan? readyFor, TimeSpan seenFor)
    {
        if (reports.Count == 0 || FindSilosBehind(reports, current).Any()) return false;
        if (!reports.Any(report => report.IsOpen)) return true;
        // Plain clients need some time to connect again to a silo that has just restarted.
        return readyFor >= Grace || (readyFor is not null && seenFor >= Callers.Remembered
            && reports.All(report => report.PlainCallers is []));
    }

    /// <summary>Names the silos and clients that still need a secret other than the current one.</summary>
    public static IEnumerable<string> FindOldSecrets(IReadOnlyList<SecretReport> reports, string current) =>
    [
        .. reports.Where(report =>
            report.Secrets is [var first, ..] && first != current && report.Secrets.Contains(current))
            .Select(report => $"{report.Silo} lists the secret {report.Secrets![0]} first"),
        .. reports.Where(report => report.Secrets is [var first, ..] && first == current).SelectMany(report =>
            report.OldCallers.Select(caller => $"{caller} of {report.Silo} has only an older secret")),
    ];
}
