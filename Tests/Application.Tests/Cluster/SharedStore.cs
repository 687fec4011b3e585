using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Server;

namespace Orleans.Raft.Application.Tests;

/// <summary>
/// The conditions of the cluster that all applications meet together: its groups, its disks and its silos.
/// </summary>
internal sealed class SharedStore(ClosedSilos silos)
{
    /// <summary>How many applications run side by side, so that their waits overlap.</summary>
    public const int Applications = 4;

    private readonly SemaphoreSlim _places = new(Applications);
    private readonly SemaphoreSlim _entrance = new(1);

    private IClusterAdministration Administration => silos.Silo.Get<IClusterAdministration>();

    private IEnumerable<StoreNode> Nodes =>
        silos.AllSilos.SelectMany(silo => silo.Get<SiloNodes>().Hosted).Select(one => one.Store!);

    /// <summary>Runs work beside that of other applications.</summary>
    public Task ShareAsync(Func<Task> work) => TakeAsync(places: 1, work);

    public Task WithFullDisksAsync(Func<Task> work) => TakeAsync(Applications, async () =>
    {
        TellLeaders(SpaceState.Full);
        try
        {
            await work();
        }
        finally
        {
            TellLeaders(SpaceState.Enough);
        }
    });

    public Task DuringRestartAsync(int silo, Func<Task, Task> work) => TakeAsync(Applications, async () =>
    {
        Task restart = silos.RestartAsync(silo);
        await Task.WhenAll(restart, work(restart));
    });

    /// <summary>Puts plain keys, ledgers and second states into three groups. That lasts, because the groups soon are
    /// too large to be merged.</summary>
    public async Task SplitAsync()
    {
        string service = silos.Silo.Get<SiloStates>().Rows.Service;
        await CompleteAsync(new SplitRequest(ProviderKeys.Encode("~")));
        await CompleteAsync(
            new SplitRequest(ProviderKeys.Encode($"{ProviderKeys.Root}grains/{service}/{Names.PointStorage}/")));
    }

    /// <summary>Moves the changed rows to the disks, so that large states are then read from value files.</summary>
    public Task TakeCheckpointsAsync() => Task.WhenAll(Nodes.SelectMany(node => node.Replicas).Select(async replica =>
    {
        await replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryTake());
        await Wait.UntilAsync("a checkpoint has ended", async () =>
            await replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.IsUnderWay) != true);
    }));

    private async Task CompleteAsync(AdministrationRequest request) =>
        await Administration.CompleteAsync(request, TimeProvider.System).WaitAsync(Wait.Deadline);

    /// <summary>A node whose disk fills sends this notice, and the leaders refuse writes by it.</summary>
    private void TellLeaders(SpaceState state)
    {
        StoreNode[] nodes = [.. Nodes];
        foreach (StoreNode leader in nodes)
            foreach (StoreNode full in nodes)
                leader.Space.Shortages.Note(full.Name, state, now: leader.Now + Wait.Deadline);
    }

    private async Task TakeAsync(int places, Func<Task> work)
    {
        await _entrance.WaitAsync();
        for (int place = 0; place < places; place++) await _places.WaitAsync();
        _entrance.Release();
        try
        {
            await work();
        }
        finally
        {
            _places.Release(places);
        }
    }
}
