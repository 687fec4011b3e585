using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Closes a silo without continuous backups when another silo has retired the store. Its grains would otherwise keep answering
/// from their memory.
/// </summary>
internal sealed class RetirementJob(BackupSettings settings, RestoreConfirmation restore, SiloRole role)
    : Job("retirement", TimeSpan.FromSeconds(1))
{
    public override bool IsNeeded => settings.Continuous is null;

    public override async Task RunAsync(CancellationToken token)
    {
        await restore.Confirmed.WaitAsync(token);
        // A stale read wakes no idle group.
        role.NoteRetirement((await BackupRecords.Retirement.ReadAsync(role.Client, Consistency.Stale, token)).Record);
    }
}
