using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>Connects the protocol of a delivery to a grain's methods and its states.</summary>
internal sealed class CalledGrain(OpenCall open, SiloCalls silo) : ICalledGrain
{
    /// <summary>
    /// A later method would read staged keys from the store, which does not have their changes yet. And it would take a
    /// state for missing that only the commit creates.
    /// </summary>
    public bool CanRunMore =>
        !open.Grain.Writes.HasStagedKeys && !open.Grain.States.Exists(state => state.IsCreatedByCommit());

    public async ValueTask<Func<Task>> ReadAsync(StagedCall staged)
    {
        IGrainContext grain = open.Grain.Context;
        AtomicRequest request = silo.Read(staged.Body, grain.GrainInstance!.GetType());
        await silo.RequireReadableAsync(request);
        request.SetTarget(grain);
        return async () =>
        {
            open.Begin(staged);
            using (request) (await request.RunAsync()).Dispose();
            // The method may have caught that exception.
            if (open.NeedsOwnCommit) open.RequireOwnCommit();
        };
    }

    public Task RunAsync(Func<Task> methods) => open.RunAsync(async () =>
    {
        await methods();
        return Response.Completed;
    });

    /// <remarks>The types of a report's arguments were recorded when its sender staged the refused call.</remarks>
    public void Stage(StagedCall staged) => open.Grain.Writes.Staged.Add(new OutgoingCall(staged, Types: []));

    public Task CommitAsync(WritePlan plan) => open.CommitAsync(plan);

    public Task UndoAsync() => open.UndoAsync();

    public void Retire() => open.Retire();

    public bool IsOutage(Exception failure) => Outages.IsKnown(failure);

    public bool IsUnsettled(Exception failure) => GrainAttempt.MayPassLater(failure);
}
