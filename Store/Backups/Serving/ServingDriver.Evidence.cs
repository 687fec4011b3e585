using Microsoft.Extensions.Logging;
using static Orleans.Raft.Backups.Observation;

namespace Orleans.Raft.Backups;

/// <content>
/// The search for evidence of other data. Only a new store is judged, so a silo that joins a serving cluster passes.
/// </content>
internal sealed partial class ServingDriver
{
    private bool _isDirectoryAccepted;

    /// <summary>Refuses the silo, unless all the evidence is waived.</summary>
    /// <param name="found">Null stands for a search that has found nothing.</param>
    /// <returns>Whether the silo may continue.</returns>
    public bool Judge(params Evidence?[] found)
    {
        Evidence[] all = [.. found.OfType<Evidence>()];
        if (ServingRules.WhyRefused(all, settings) is { } refusal)
        {
            Report(new Failed(new OtherDataException(refusal)));
            return false;
        }
        foreach (Evidence waived in all) LogWaived(logger, waived.Finding, waived.Waiver);
        return true;
    }

    /// <summary>It comes before a restore's first write, after which the store is no longer new.</summary>
    private async Task<bool> JudgeDirectoryAsync(CancellationToken token)
    {
        if (_isDirectoryAccepted) return true;

        Evidence[] found = [.. host.DirectoryEvidence];
        if (settings.FolderEvidence is { } ofDestination) found = [.. found, ofDestination];
        bool mayHideData = found is not [] && await IsNewAsync(token);
        if (mayHideData && !Judge([.. found, await FindNextFindingAsync(found, token)])) return false;

        _isDirectoryAccepted = true;
        return true;
    }

    /// <summary>If the directory refuses the silo, what the destination would refuse its next start for.</summary>
    private async Task<Evidence?> FindNextFindingAsync(Evidence[] found, CancellationToken token)
    {
        bool isRefused = ServingRules.WhyRefused(found, settings) is not null;
        bool isDestinationNext = settings is { Source: StoreSource.None, FolderEvidence: null } && host.StoresData;
        return isRefused && isDestinationNext ? await FindBackupsAsync(token) : null;
    }

    /// <summary>For a silo without a source, which would serve a new store as it is.</summary>
    private async Task<bool> JudgeEmptyStoreAsync(bool hadLeaders, CancellationToken token)
    {
        bool hasNothingToSearch = host.StoresData && settings.To is null;
        if (hasNothingToSearch || !await IsNewAsync(token)) return true;
        if (host.StoresData) return Judge(await FindBackupsAsync(token));

        // The others would take this silo's word, although it knows nothing of their directories.
        Report(new Waiting("the store is new, and no silo that stores data serves it yet", hadLeaders));
        return false;
    }

    /// <param name="backup">Null if the source is empty.</param>
    private async Task<bool> JudgeRestoreAsync(BackupFile? backup, BackupSource source, CancellationToken token)
    {
        if (backup is null) return Judge(Evidence.EmptySource(settings.RestoreFrom!), await FindBackupsAsync(token));
        if (settings.To is null) return true;

        BackupSource? timed = settings.RestoreAt is null ? null : source;
        return Judge(await new DestinationEvidence(client, Folder).FindLaterBackupsAsync(backup, timed, token));
    }

    private async Task<Evidence?> FindBackupsAsync(CancellationToken token) => settings.To is null
        ? null
        : await new DestinationEvidence(client, Folder).FindBackupsAsync(settings.CreatesFolder, token);

    private async Task<bool> IsNewAsync(CancellationToken token)
    {
        if (host.Replicas.Any(replica => replica.KeyValueBytes > 0)) return false;
        return await agreement.IsNewAsync(() => new StartRestore(client, client.Time).HasBeenWrittenAsync(token));
    }

    [LoggerMessage(340, LogLevel.Warning,
        "{Finding}. This silo starts anyway, because BeginEmpty has '{Waiver}'. Remove that after this start.")]
    private static partial void LogWaived(ILogger logger, string finding, string waiver);
}
