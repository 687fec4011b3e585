using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Migration;

/// <summary>Says in the store that this silo takes part in a move, and begins the move once all silos do.</summary>
internal sealed partial class MoveStarter(string name, IServiceProvider services, IClusterMembershipService membership,
    ILocalSiloDetails self, ILogger<MoveStarter> logger) : Job($"move-{name}", Period)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly MoveStages _stages = services.GetRequiredKeyedService<MoveStages>(name);

    public override void Check()
    {
        if (_stages.MovesStates || _stages.MovesReminders) return;
        throw new InvalidOperationException($"There is no other grain storage '{name}' to migrate from or to. Add it before "
            + "you call MoveIntoOrleansRaft or MoveOutOfOrleansRaft.");
    }

    public override async Task RunAsync(CancellationToken token)
    {
        bool hasBegun = await _stages.HasBegunAsync(token);
        await _stages.NotePartsAsync(token);
        if (!hasBegun) await BeginAsync(token);
        LogBegun(logger, name);
        HasEnded = true;
    }

    private async Task BeginAsync(CancellationToken token)
    {
        IKeyValueStore store = services.GetStore();
        await store.Transaction().Put(KeyOf(self.SiloAddress), "1"u8.ToArray(), 60 * Period).CommitAsync(token);
        List<string> missing = [];
        foreach (ClusterMember silo in membership.CurrentSnapshot.Members.Values)
        {
            if (silo.Status != SiloStatus.Dead && await store.GetAsync(KeyOf(silo.SiloAddress), default, token) is null)
                missing.Add(silo.Name);
        }
        if (missing.Count > 0)
        {
            throw new JobWaitsException($"The migration of the grain storage '{name}' has not begun. These silos do not take "
                + $"part: {string.Join(", ", missing.Order())}.");
        }
        await _stages.BeginAsync(token);
    }

    private byte[] KeyOf(SiloAddress silo) =>
        _stages.Keys.Of($"silos/{_stages.Direction}/{ProviderKeys.Part(silo.ToParsableString())}");

    [LoggerMessage(421, LogLevel.Information, "The migration of the grain storage '{Name}' has begun.")]
    private static partial void LogBegun(ILogger logger, string name);
}
