using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.LeaseProviders;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class RestoredLockTests
{
    [Fact]
    public async Task A_restored_store_grants_no_lock_or_lease_for_its_time_but_runs_its_jobs()
    {
        await using var silo = new MovingCluster();
        await silo.DeployAsync(_ => { });
        IKeyValueStore store = silo.Silo.GetStore();
        TimeSpan hour = TimeSpan.FromHours(1), second = TimeSpan.FromSeconds(1);
        var sinceRestore = Stopwatch.StartNew();

        await RestoreEnd.Record(store.Transaction()).CommitAsync();

        await using RaftLockHandle held = await Lock(second).AcquireAsync(Wait.Deadline);
        // A holder relies on only this share of its lease.
        Assert.True(sinceRestore.Elapsed >= 0.9 * second);
        await held.DisposeAsync();
        Assert.Null(await Lock(hour).TryAcquireAsync());
        AcquireLeaseResult[] leases = await silo.Silo.GetRequiredService<ILeaseProvider>()
            .Acquire("queues", [new("long", hour), new("short", second)]);
        Assert.Equal([ResponseCode.LeaseNotAvailable, ResponseCode.OK], leases.Select(lease => lease.StatusCode));
        Assert.True(await new JobTurns(store, "jobs").TryAloneAsync("job", _ => Task.CompletedTask, default));

        RaftLock Lock(TimeSpan lease) =>
            new RaftLockProvider(store, new() { LeaseTime = lease }).CreateLock("invoices");
    }
}
