using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Opens or closes this silo for the application. It is closed in a standby until the promotion, and for good in a cluster
/// that a standby replaces.
/// </summary>
internal sealed partial class SiloRole(BackupSettings settings, BackupHealth health, ApplicationGate gate, SiloNodes nodes,
    SiloStore store, ClosedActivations activations, SiloLogEvents events, RestoreAgreement agreement, ILogger<SiloRole> logger)
    : IAsyncDisposable
{
    public const string IsStandby = "this cluster is a standby, and serves nothing until it is promoted";

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(10);

    /// <summary>A cluster that is cut off from its destination keeps serving, so its start does not wait for that either.</summary>
    private static readonly TimeSpan LongestLook = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private Task? _look, _opening;
    private KvClient? _client;
    private IBackupPlace? _place;
    private ContinuousBackup? _backup;

    /// <summary>Reaches the store although it is closed.</summary>
    public KvClient Client => (KvClient)(health.Store = LazyInitializer.EnsureInitialized(ref _client, store.CreateRestoreClient));

    /// <summary>The silo must have a destination. Without continuous backups, it is only asked for a retirement.</summary>
    public ContinuousBackup Backup => _backup ??= new(
        Client, _place = BackupPlace.Open(settings.To!), settings.ReadKey,
        settings.Continuous ?? new(default, default, default), nodes.SiloName, events);

    /// <summary>Finds out, before the application starts, whether it may.</summary>
    /// <exception cref="IOException">The store cannot be a standby.</exception>
    public async Task DecideAsync(CancellationToken token)
    {
        StandbyRecord? standby = settings.Follow is null ? null : await EnlistAsync(token);
        if (standby is { IsPromoted: false })
        {
            LogClosed(logger, IsStandby);
            return;
        }
        // A silo without continuous backups does not wait here. SiloRestore makes it look once the store answers.
        if (settings.Continuous is not null) await LookForRetirementAsync(token);
        if (standby is not null) await OpenAsync(standby, token);
    }

    /// <summary>Makes a new store a standby, and returns its record.</summary>
    /// <exception cref="IOException">The store cannot be a standby.</exception>
    public async Task<StandbyRecord> EnlistAsync(CancellationToken token)
    {
        for (long loggedAt = TimeProvider.System.GetTimestamp(); ; await Task.Delay(RetryPause, token))
        {
            try
            {
                // A promotion is final, so knowing of it needs no majority.
                StandbyRecord? known = (await BackupRecords.Standby.ReadAsync(Client, Consistency.Stale, token)).Record;
                known = known is { IsPromoted: true } ? known : await StandbyControl.EnlistAsync(Client, agreement, token);
                NoteClosed(IsStandby);
                return health.Note(known);
            }
            catch (BackupException refusal)
            {
                throw new IOException($"{OrleansRaftSiloOptions.Section}:{BackupOptionsReader.Follow}: {refusal.Message}.", refusal);
            }
            catch (KeyValueException outage) when (outage is UnavailableException or OutcomeUnknownException)
            {
                string why = $"this cluster may be a standby, but that cannot be decided yet ({outage.Message.TrimEnd('.')})";
                NoteClosed(why);
                if (TimeProvider.System.GetElapsedTime(loggedAt) < NoticePeriod) continue;
                loggedAt = TimeProvider.System.GetTimestamp();
                LogClosed(logger, why);
            }
        }
    }

    /// <summary>Lets the application start, unless the store is retired already.</summary>
    public async Task OpenAsync(StandbyRecord promoted, CancellationToken token)
    {
        agreement.Vouch(endVersion: promoted.BaseVersion);
        await LookForRetirementAsync(token);
        if (health.Retirement is not null) return;
        lock (_lock)
        {
            if (_opening is null) nodes.Options.WhyClosed = null;
            _opening ??= Task.Run(() => gate.OpenAsync(token), token);
        }
        await _opening;
    }

    /// <summary>Closes this silo if the store or its destination says that the store is retired. Only the first call asks.</summary>
    public Task LookForRetirementAsync(CancellationToken token)
    {
        lock (_lock) return _look ??= Task.Run(() => LookAsync(token), token);
    }

    public void NoteRetirement(RetirementRecord? retirement)
    {
        if (retirement is null || retirement == health.Retirement) return;
        (health.Retirement, nodes.Options.WhyClosed) = (retirement, retirement.Reason);
        gate.Close();
        activations.DeactivateAll(retirement.Reason);
        LogClosed(logger, retirement.Reason);
    }

    public async ValueTask DisposeAsync()
    {
        if (_backup is not null) await _backup.DisposeAsync();
        if (_client is not null) await _client.DisposeAsync();
        _place?.Dispose();
    }

    /// <summary>The start and a job both enlist. The slower one must not close a silo that the other has opened.</summary>
    private void NoteClosed(string why)
    {
        lock (_lock)
            if (_opening is null && health.Retirement is null) nodes.Options.WhyClosed = why;
    }

    private async Task LookAsync(CancellationToken token)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(LongestLook);
        try
        {
            // A store is retired also if its backups are no longer continuous.
            if (settings.Continuous is not null
                || (settings.To is not null && (await BackupRecords.Schedule.ReadAsync(Client, limit.Token)).Record is { Log: not null }))
                await Backup.LookForRetirementAsync(limit.Token);
            else NoteRetirement((await BackupRecords.Retirement.ReadAsync(Client, limit.Token)).Record);
        }
        catch (Exception failure) when (!token.IsCancellationRequested && failure
            is IOException or UnauthorizedAccessException or KeyValueException or BackupException or OperationCanceledException)
        {
            LogNotChecked(logger, failure.Message);
        }
        NoteRetirement(_backup?.Retirement);
    }

    [LoggerMessage(640, LogLevel.Warning, "This silo runs no grains: {Reason}.")]
    private static partial void LogClosed(ILogger logger, string reason);

    [LoggerMessage(641, LogLevel.Warning, "This silo starts without knowing whether a standby was promoted: {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
