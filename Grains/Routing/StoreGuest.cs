namespace Orleans.Raft.Grains;

/// <summary>Runs on a silo that stores no data. Such a silo serves as soon as it knows where the groups are.</summary>
internal sealed class StoreGuest(SiloNodes nodes, Router router, SiloAddresses silos,
    ILocalSiloDetails self) : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private Task _learning = Task.CompletedTask;

    public void Participate(ISiloLifecycle lifecycle)
    {
        if (nodes.Options.StoresData) return;
        if (nodes.Options.Slots is not null)
            throw new OrleansConfigurationException("StoresData is false, but every silo of a store with slots must " +
                "be able to host one. Leave StoresData out.");
        lifecycle.Subscribe("OrleansRaft.Guest", ServiceLifecycleStage.AfterRuntimeGrainServices, _ =>
        {
            CancellationToken stopping = _stopping.Token;
            _learning = Task.Run(() => router.FollowAsync(FindSilos, NoteLearned, stopping), CancellationToken.None);
            return Task.CompletedTask;
        }, async _ =>
        {
            await _stopping.CancelAsync();
            await _learning;
        });
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _stopping.Dispose();
    }

    private IReadOnlyList<SiloAddress> FindSilos() => [.. silos.Active.Values.Except([self.SiloAddress])];

    /// <summary>Transactions wait until the cluster's feature level is known.</summary>
    private void NoteLearned()
    {
        if (router.Routes is { Ranges.Level: >= 0 }) nodes.NoteServing();
    }
}
