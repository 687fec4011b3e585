using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Migration;

/// <summary>Says in the store that this silo takes part in a move, and begins the move once all silos do.</summary>
internal sealed partial class MoveStarter(string name, MoveStages stages, IClusterMembershipService membership,
    ILocalSiloDetails self, ILogger<MoveStarter> logger) : Job($"move-{name}", Period)
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    public override void Check()
    {
        if (stages.MovesStates || stages.MovesReminders) return;
        throw new InvalidOperationException($"There is no other grain storage '{name}' to migrate from or to. Add it before "
            + "you call MoveIntoOrleansRaft or MoveOutOfOrleansRaft.");
    }

    public override async Task RunAsync(CancellationToken token)
    {
        bool hasBegun = await stages.HasBegunAsync(token);
        await stages.NotePartsAsync(token);
        if (!hasBegun) await BeginAsync(token);
        LogBegun(logger, name);
        HasEnded = true;
    }

    private async Task BeginAsync(CancellationToken token)
    {
        IKeyValueStore store = stages.Store;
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
        await stages.BeginAsync(token);
    }

    private byte[] KeyOf(SiloAddress silo) =>
        stages.Keys.Of($"silos/{stages.Direction}/{ProviderKeys.Part(silo.ToParsableString())}");

    [LoggerMessage(421, LogLevel.Information, "The migration of the grain storage '{Name}' has begun.")]
    private static partial void LogBegun(ILogger logger, string name);
}
