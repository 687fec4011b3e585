using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Takes part in the continuous backup, and closes the silo if the store is retired.</summary>
internal sealed class ShippingJob(BackupSettings settings, BackupHealth health, RestoreConfirmation restore, SiloRole role,
    ProviderRuntime runtime) : Job("backups", TimeSpan.Zero)
{
    /// <summary>Even if cuts are rare, a silo must learn soon that it has to close.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    public override bool IsNeeded => settings.Continuous is not null;

    /// <remarks>A demoted store has its last writes to ship.</remarks>
    public override bool ServesApplication => false;

    public override async Task RunAsync(CancellationToken token)
    {
        Pause = LongestPause;
        await restore.Confirmed.WaitAsync(token);
        if (settings.Follow is not null && health.Standby is not { IsPromoted: true }) return;
        long began = runtime.Time.GetTimestamp();
        try
        {
            await role.Backup.StepAsync(token);
        }
        finally
        {
            role.NoteRetirement(role.Backup.Retirement);
            health.Note(role.Backup.Record);
        }
        Pause = TimeSpan.FromTicks(Math.Max(0, (LongestPause - runtime.Time.GetElapsedTime(began)).Ticks));
        if (role.Backup.Record?.Failure is { } failure) throw new IOException($"The changes cannot be shipped: {failure.Message}");
    }
}
