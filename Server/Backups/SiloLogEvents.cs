using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Puts what happens to a continuous backup or a standby into the silo's log and status.</summary>
internal sealed partial class SiloLogEvents(SiloNodes nodes, ILogger<SiloLogEvents> logger) : ILogEvents
{
    public void Inform(string what) => LogNews(logger, what);

    public void Warn(string what) => LogTrouble(logger, what.TrimEnd('.'));

    public void NoteProgress(string work, long done, long total)
    {
        if (total == 0) nodes.EndWork(work);
        else nodes.NoteWork(work, done, total);
    }

    [LoggerMessage(642, LogLevel.Information, "{What}.")]
    private static partial void LogNews(ILogger logger, string what);

    [LoggerMessage(643, LogLevel.Warning, "In the continuous backup, {What}.")]
    private static partial void LogTrouble(ILogger logger, string what);
}
