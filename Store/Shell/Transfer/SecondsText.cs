using System.Globalization;
using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>Writes and reads a time to live as a number of seconds, without rounding it.</summary>
internal static class SecondsText
{
    private const decimal MaxSeconds = (decimal)long.MaxValue / TimeSpan.TicksPerSecond;
    private const decimal MinSeconds = 0.001m;

    public static byte[] Of(TimeSpan time) =>
        Encoding.ASCII.GetBytes(((decimal)time.Ticks / TimeSpan.TicksPerSecond).ToString(CultureInfo.InvariantCulture));

    /// <exception cref="BadLineException">The text is not such a number.</exception>
    public static TimeSpan Parse(ReadOnlySpan<byte> text) =>
        decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal seconds)
        && seconds is >= MinSeconds and <= MaxSeconds
            ? TimeSpan.FromTicks((long)(seconds * TimeSpan.TicksPerSecond))
            : throw new BadLineException("'ttl' must be a number of seconds, at least 0.001, such as 600 or 1.5");
}
