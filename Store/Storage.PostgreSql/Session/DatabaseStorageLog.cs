using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>The log messages of this component.</summary>
internal static partial class DatabaseStorageLog
{
    [LoggerMessage(211, LogLevel.Debug,
        "Opened {Slot}: store {Store}, incarnation {Incarnation}, {Groups} groups, last flush {Flush}")]
    public static partial void SlotOpened(
        this ILogger logger, string slot, StoreId store, ulong incarnation, int groups, ulong flush);

    [LoggerMessage(212, LogLevel.Warning, "A call to {Slot} failed and will be retried: {Trouble}")]
    public static partial void Troubled(this ILogger logger, string slot, string trouble);

    [LoggerMessage(213, LogLevel.Information, "{Slot} answers again")]
    public static partial void TroubleEnded(this ILogger logger, string slot);

    [LoggerMessage(215, LogLevel.Warning, "{Slot} was opened elsewhere, so this instance stops using it. {Reason}")]
    public static partial void SlotTaken(this ILogger logger, string slot, string reason);
}
