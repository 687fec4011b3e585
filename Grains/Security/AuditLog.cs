using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// Writes one line for each administrative action, and for each change that a person makes with a tool.
/// </summary>
internal sealed partial class AuditLog(ILoggerFactory loggers)
{
    public const string Category = "Orleans.Raft.Audit";

    /// <summary>The caller of an action that has not come through the gateway.</summary>
    public const string ThisSilo = "this silo";

    internal const int MaxFieldBytes = 1024;

    private readonly ILogger _logger = loggers.CreateLogger(Category);

    /// <summary>The user that the current request names; empty if it names none.</summary>
    public static string User => RequestContext.Get(IAuditGrain.UserKey) as string ?? "";

    /// <param name="caller">What this silo knows about the caller. The caller chooses all other fields.</param>
    public void Write(string caller, string? action, ReadOnlySpan<byte> target, string? outcome)
    {
        if (!_logger.IsEnabled(LogLevel.Information)) return;
        string[] fields = [Escape(action), Escape(outcome), Escape(caller), Escape(User), Escape(target)];
        LogAction(_logger, fields[0], fields[1], fields[2], fields[3], fields[4]);
    }

    /// <summary>
    /// Makes any bytes fit between the quotes of one field, with the escapes of the shell. The result cannot end the
    /// field or the line, and has no character that changes how a terminal shows the rest.
    /// </summary>
    internal static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        for (int at = 0, length; at < bytes.Length; at += length)
        {
            if (at >= MaxFieldBytes) return text.Append(@"\...").ToString();
            if (Rune.DecodeFromUtf8(bytes[at..], out Rune rune, out length) == OperationStatus.Done
                && IsPrintable(rune))
            {
                text.Append(rune.Value is '\\' ? @"\\" : rune.ToString());
                continue;
            }
            foreach (byte value in bytes.Slice(at, length)) text.Append(CultureInfo.InvariantCulture, $@"\x{value:x2}");
        }
        return text.ToString();
    }

    private static string Escape(string? text) => Escape(Encoding.UTF8.GetBytes(text ?? ""));

    private static bool IsPrintable(Rune rune) => rune.Value != '"' && Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator
            or UnicodeCategory.ParagraphSeparator);

    [LoggerMessage(315, LogLevel.Information,
        "action=\"{Action}\" outcome=\"{Outcome}\" caller=\"{Caller}\" user=\"{User}\" target=\"{Target}\"")]
    private static partial void LogAction(
        ILogger logger, string action, string outcome, string caller, string user, string target);
}
