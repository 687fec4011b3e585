using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A class that only some builds have.</summary>
[GenerateSerializer]
public sealed record Voucher(int Amount);

public interface IVoucherGrain : IGrainWithStringKey
{
    /// <returns>False if the silo's build has no vouchers.</returns>
    Task<bool> TryWrite(int amount);

    /// <returns>Zero for no voucher; null if the silo's build has no vouchers.</returns>
    Task<int?> Read();
}

/// <summary>Leaves its silo after each call, so that calls reach all builds.</summary>
[GrainType("voucher")]
public sealed class VoucherGrain : Grain, IVoucherGrain
{
    private IGrainStorage Storage => ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");

    public async Task<bool> TryWrite(int amount)
    {
        if (await ReadAsync() is not { } state) return false;
        state.State = new(amount);
        await Storage.WriteStateAsync("voucher", this.GetGrainId(), state);
        return true;
    }

    public async Task<int?> Read() => (await ReadAsync())?.State!.Amount;

    private async Task<GrainState<Voucher>?> ReadAsync()
    {
        DeactivateOnIdle();
        if (!ServiceProvider.GetRequiredService<TeamBuild>().HasVouchers) return null;
        var state = new GrainState<Voucher>(new(0));
        await Storage.ReadStateAsync("voucher", this.GetGrainId(), state);
        return state;
    }
}
