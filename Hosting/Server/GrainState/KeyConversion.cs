using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>This silo's part in giving the states of 0.2.0 their new keys. See <see cref="StateLayout"/>.</summary>
internal sealed partial class KeyConversion(SiloStates states, Late<SiloStore> store, ILogger<KeyConversion> logger)
{
    private static readonly Version NewKeysSince = new(0, 3, 0);
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan FormatsTimeout = TimeSpan.FromSeconds(15);

    private StateRows Rows => states.Rows;

    /// <summary>Lets the start wait for the conversion. After an outage, each call for a state waits instead.</summary>
    public async Task RunAtStartAsync(CancellationToken token)
    {
        if (states.Storages is []) return;
        try
        {
            await Rows.Layout.MoveAnyAsync(token);
        }
        catch (KeyValueException failure)
        {
            LogPostponed(logger, failure.Message);
        }
    }

    /// <summary>
    /// Whether the cluster's formats have the new keys. Orleans can activate a grain here before the start has checked
    /// them, and a new cluster takes a moment to switch to its own.
    /// </summary>
    public async Task<bool> MayMoveAsync()
    {
        if ((store.OrNull?.Client ?? Rows.Store) is not KvClient client) return true;
        long began = states.Runtime.Time.GetTimestamp();
        while (Version.Parse(await client.GetFormatsAsync()) < NewKeysSince)
        {
            if (states.Runtime.Time.GetElapsedTime(began) >= FormatsTimeout) return false;
            await states.Runtime.DelayAsync(CheckPeriod, default);
        }
        return true;
    }

    /// <inheritdoc cref="StateLayout.TryAlone"/>
    public async Task<bool> TryAloneAsync(Func<CancellationToken, Task<long>> work)
    {
        try
        {
            return await StateJob.TurnsOf(Rows).TryAloneAsync($"{Rows.Service} layout", async holding =>
            {
                LogMoving(logger);
                LogMoved(logger, await work(holding));
            }, default);
        }
        catch (JobWaitsException)
        {
            // This silo has lost the lock, so another one may have the work now.
            return false;
        }
    }

    [LoggerMessage(434, LogLevel.Information, "This silo moves the grain states from the keys of version 0.2.0. The "
        + "silos of this version serve once that has ended.")]
    private static partial void LogMoving(ILogger logger);

    [LoggerMessage(431, LogLevel.Information, "Moved {Count} grain states from the keys of version 0.2.0.")]
    private static partial void LogMoved(ILogger logger, long count);

    [LoggerMessage(435, LogLevel.Information, "This silo checks the keys of the grain states when it first needs one. "
        + "{Reason}")]
    private static partial void LogPostponed(ILogger logger, string reason);
}
