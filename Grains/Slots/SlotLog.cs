using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

internal static partial class SlotLog
{
    [LoggerMessage(123, LogLevel.Information, "{Silo}: hosts {Slot}")]
    public static partial void Hosts(ILogger logger, string silo, NodeName slot);

    [LoggerMessage(124, LogLevel.Information, "{Silo}: stops {Slot}, because that slot is now assigned to {Holder}")]
    public static partial void Ends(ILogger logger, string silo, NodeName slot, string holder);

    [LoggerMessage(125, LogLevel.Information, "{Silo}: releases {Slot}")]
    public static partial void Releases(ILogger logger, string silo, NodeName slot);

    [LoggerMessage(126, LogLevel.Warning, "{Silo}: stops {Slot}, because another silo has opened it")]
    public static partial void Fenced(ILogger logger, string silo, NodeName slot);

    [LoggerMessage(127, LogLevel.Error, "{Silo}: could not open or stop {Slot}; retrying: {Why}")]
    public static partial void Failed(ILogger logger, Exception failure, string silo, NodeName slot, string why);

    [LoggerMessage(128, LogLevel.Information, "{Silo}: the registry of slots did not answer: {Why}")]
    public static partial void NoTable(ILogger logger, string silo, string why);

    [LoggerMessage(129, LogLevel.Warning, "{Silo}: is stopping and could not notify the registry of "
        + "slots, which will detect the stop itself: {Why}")]
    public static partial void NotTold(ILogger logger, string silo, string why);
}
