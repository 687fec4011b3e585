using Microsoft.Extensions.Logging;
using static Orleans.Raft.Backups.Observation;

namespace Orleans.Raft.Backups;

/// <content>
/// The search for evidence of other data. Only a new store is judged, so a silo that joins a serving cluster passes.
/// </content>
internal sealed partial class ServingDriver
{
    private bool _isDirectoryAccepted;

    /// <summary>Refuses the silo unless the evidence is waived.</summary>
    /// <param name="evidence">Null if there is none.</param>
    public bool Accepts(Evidence? evidence)
    {
        if (evidence is null) return true;
        string? refusal = ServingRules.WhyRefused(evidence, settings);
        if (refusal is null) LogWaived(logger, evidence.Finding, evidence.Waiver);
        else Report(new Failed(new OtherDataException(refusal)));
        return refusal is null;
    }

    /// <summary>It comes before a restore's first write, after which the store is no longer new.</summary>
    private async Task<bool> AcceptsDirectoryAsync(CancellationToken token) => _isDirectoryAccepted =
        _isDirectoryAccepted || (host.DirectoryEvidence ?? settings.FolderEvidence) is null || !await IsNewAsync(token)
        || (Accepts(host.DirectoryEvidence) && Accepts(settings.FolderEvidence));

    /// <summary>For a silo without a source, which would serve a new store as it is.</summary>
    private async Task<bool> AcceptsEmptyStoreAsync(bool hadLeaders, CancellationToken token)
    {
        if ((host.StoresData && settings.To is null) || !await IsNewAsync(token)) return true;
        if (host.StoresData) return await AcceptsDestinationAsync(token);
        // The others would take this silo's word, although it knows nothing of their directories.
        Report(new Waiting("the store is new, and no silo that stores data serves it yet", hadLeaders));
        return false;
    }

    /// <param name="backup">Null if the source is empty.</param>
    private async Task<bool> AcceptsRestoreAsync(BackupFile? backup, BackupSource source, CancellationToken token) =>
        backup is null
            ? Accepts(Evidence.EmptySource(settings.RestoreFrom!)) && await AcceptsDestinationAsync(token)
            : settings.To is null || Accepts(await new DestinationEvidence(client, Folder)
                .FindLaterBackupsAsync(backup, settings.RestoreAt is null ? null : source, token));

    private async Task<bool> AcceptsDestinationAsync(CancellationToken token) =>
        settings.To is null
        || Accepts(await new DestinationEvidence(client, Folder).FindBackupsAsync(settings.CreatesFolder, token));

    private async Task<bool> IsNewAsync(CancellationToken token) =>
        !host.Replicas.Any(replica => replica.KeyValueBytes > 0)
        && await agreement.IsNewAsync(() => new StartRestore(client, client.Time).HasBeenWrittenAsync(token));

    [LoggerMessage(340, LogLevel.Warning,
        "{Finding}. This silo starts anyway, because BeginEmpty has '{Waiver}'. Remove that after this start.")]
    private static partial void LogWaived(ILogger logger, string finding, string waiver);
}
