using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.OldData.Tests;

/// <summary>The receipts of atomic calls, and a secret, which encrypts the keys of Data Protection.</summary>
internal sealed class SecretAndReceipts() : ApplicationPart("0.8.0")
{
    public override void Configure(ISiloBuilder silo) =>
        silo.UseOrleansRaftSecurity(security => security.Secret = "made-up-secret-of-the-sample-application");

    public override async Task WriteAsync(IServiceProvider silo, string round)
    {
        await TillOf(silo).Add(round.Length);
        await AtomicCall.Named(round, () => TillOf(silo).Add(100));
    }

    /// <summary>A receipt expires after a day, so a named call cannot be repeated here.</summary>
    public override async Task DescribeAsync(IServiceProvider silo, List<string> lines) =>
        lines.Add($"till = {await TillOf(silo).Add(0)}");

    private static ITill TillOf(IServiceProvider silo) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<ITill>("till");
}

public interface ITill : IGrainWithStringKey
{
    /// <summary>Returns the new sum.</summary>
    [Atomic]
    Task<int> Add(int amount);
}

public sealed class Till([PersistentState("sum")] IPersistentState<Note> sum) : Grain, ITill
{
    public Task<int> Add(int amount) => Task.FromResult(sum.State.Writes += amount);
}
