using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>Says in the store that this silo takes part in a move, and begins the move once all silos do.</summary>
internal sealed partial class MoveStarter(string name, IServiceProvider services, IClusterMembershipService membership,
    ILocalSiloDetails self, IHostApplicationLifetime lifetime, ILogger<MoveStarter> logger) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly MoveStages _stages = services.GetRequiredKeyedService<MoveStages>(name);
    private string? _reported;

    public override Task StartAsync(CancellationToken cancellationToken) =>
        services.GetKeyedService<IGrainStorage>(name) is MovingGrainStorage
        || (name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
            && services.GetService<IReminderTable>() is MovingReminderTable)
            ? base.StartAsync(cancellationToken)
            : throw new InvalidOperationException($"There is no other grain storage '{name}' to move from or to. Add "
                + "it before you call MoveIntoOrleansRaft or MoveOutOfOrleansRaft.");

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(Period);
        while (await timer.WaitForNextTickAsync(stoppingToken) && !lifetime.ApplicationStopping.IsCancellationRequested)
        {
            if (!lifetime.ApplicationStarted.IsCancellationRequested) continue;
            string? obstacle = await TryBeginAsync(stoppingToken);
            if (obstacle is null)
            {
                LogBegun(logger, name);
                return;
            }
            if (obstacle != _reported) LogWaiting(logger, name, _reported = obstacle);
        }
    }

    /// <returns>Why the move cannot begin; null if it has.</returns>
    private async Task<string?> TryBeginAsync(CancellationToken token)
    {
        try
        {
            if (await _stages.HasBegunAsync(token)) return null;
            IKeyValueStore store = services.GetStore();
            await store.Transaction().Put(KeyOf(self.SiloAddress), "1"u8.ToArray(), 60 * Period).CommitAsync(token);
            List<string> missing = [];
            foreach (ClusterMember silo in membership.CurrentSnapshot.Members.Values)
            {
                if (silo.Status != SiloStatus.Dead
                    && await store.GetAsync(KeyOf(silo.SiloAddress), default, token) is null) missing.Add(silo.Name);
            }
            if (missing.Count > 0) return $"These silos do not take part: {string.Join(", ", missing.Order())}.";
            await _stages.BeginAsync(token);
            return null;
        }
        catch (KeyValueException failure)
        {
            return failure.Message;
        }
    }

    private byte[] KeyOf(SiloAddress silo) =>
        _stages.Keys.Of($"silos/{_stages.Direction}/{ProviderKeys.Part(silo.ToParsableString())}");

    [LoggerMessage(420, LogLevel.Information, "The move of the grain storage '{Name}' has not begun. {Reason}")]
    private static partial void LogWaiting(ILogger logger, string name, string reason);

    [LoggerMessage(421, LogLevel.Information, "The move of the grain storage '{Name}' has begun.")]
    private static partial void LogBegun(ILogger logger, string name);
}
