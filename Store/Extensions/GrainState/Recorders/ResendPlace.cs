using System.Globalization;

namespace Orleans.Raft.Extensions;

/// <summary>
/// How far a resend has come, as <see cref="RecordedKind.SentThrough"/> holds it.
/// </summary>
/// <param name="After">The last state that was sent, or <see cref="End"/>.</param>
/// <param name="First">No event of the resend has a lower sequence number.</param>
/// <param name="Losses">The reader's <see cref="ReaderRecord.Losses"/> when the resend began.</param>
/// <param name="Written">After the last state: the highest version in the outbox at that time.</param>
/// <param name="Last">Once those rows have left the outbox: the last sequence number of the queue.</param>
internal sealed record ResendPlace(string After, long First, long Losses, long? Written = null, long? Last = null)
{
    /// <summary>Sorts after the keys of all states.</summary>
    public const string End = "~~";

    /// <summary>Null if the resend must begin, also because 0.4.0 has sent a part of it.</summary>
    public static ResendPlace? Parse(string text) =>
        text.Split(' ') is [var after, var first, var losses, var written, var last]
        && NumberOf(first) is { } number && NumberOf(losses) is { } lost
            ? new(after, number, lost, NumberOf(written), NumberOf(last))
            : null;

    public override string ToString() => $"{After} {First} {Losses} {Written} {Last}";

    private static long? NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}
