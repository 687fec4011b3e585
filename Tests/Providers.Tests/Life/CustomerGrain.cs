using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What every build knows about a customer.</summary>
[GenerateSerializer]
public sealed record CustomerFacts(string Name, string Email, string Team, bool HasLeft);

public interface ICustomerState
{
    CustomerFacts Get();

    void Set(CustomerFacts facts);
}

[GenerateSerializer]
public sealed class Customer : ICustomerState
{
    [Id(0)]
    public string Name { get; set; } = "";

    [Id(1)]
    public string Email { get; set; } = "";

    [Id(2)]
    public string Team { get; set; } = "";

    [Id(3)]
    public bool HasLeft { get; set; }

    /// <summary>The next build removes this member.</summary>
    [Id(4)]
    public string? Fax { get; set; } = "none";

    public CustomerFacts Get() => new(Name, Email, Team, HasLeft);

    public void Set(CustomerFacts facts) => (Name, Email, Team, HasLeft) = facts;
}

/// <summary><see cref="Customer"/> with another name, and with one member each renamed, removed and added.</summary>
[GenerateSerializer, Alias("Orleans.Raft.Providers.Tests.Customer")]
public sealed class Buyer : ICustomerState
{
    [Id(0)]
    public string FullName { get; set; } = "";

    [Id(1)]
    public string Email { get; set; } = "";

    [Id(2)]
    public string Team { get; set; } = "";

    [Id(3)]
    public bool HasLeft { get; set; }

    [Id(5)]
    public List<string> Notes { get; set; } = ["new"];

    public CustomerFacts Get() => new(FullName, Email, Team, HasLeft);

    public void Set(CustomerFacts facts) => (FullName, Email, Team, HasLeft) = facts;
}

public enum WriteResult
{
    Written,
    ValueIsTaken,
    SiloLacksIndex,
    HadExpired,
}

public interface ICustomerGrain : IGrainWithStringKey
{
    /// <returns>What has happened, and the silo where it has.</returns>
    Task<(WriteResult Result, SiloAddress Silo)> Write(CustomerFacts? facts);

    Task<CustomerFacts?> Read();

    /// <summary>Lets Orleans place the grain again.</summary>
    Task Leave();
}

/// <summary>Uses the class of its silo's build.</summary>
public sealed class CustomerGrain : Grain, ICustomerGrain
{
    private IGrainStorage Storage => ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");

    private bool IsRenamed => ServiceProvider.GetRequiredService<TeamBuild>().IsRenamed;

    public async Task<(WriteResult Result, SiloAddress Silo)> Write(CustomerFacts? facts) =>
        (await (IsRenamed ? WriteAsync<Buyer>(facts) : WriteAsync<Customer>(facts)), GrainContext.Address.SiloAddress!);

    public async Task<CustomerFacts?> Read() =>
        IsRenamed ? FactsOf(await ReadAsync<Buyer>()) : FactsOf(await ReadAsync<Customer>());

    public Task Leave()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    private static CustomerFacts? FactsOf<T>(GrainState<T> state) where T : ICustomerState =>
        state.RecordExists ? state.State!.Get() : null;

    private async Task<GrainState<T>> ReadAsync<T>() where T : new()
    {
        var state = new GrainState<T>(new T());
        await Storage.ReadStateAsync("customer", this.GetGrainId(), state);
        return state;
    }

    private async Task<WriteResult> WriteAsync<T>(CustomerFacts? facts) where T : ICustomerState, new()
    {
        GrainState<T> state = await ReadAsync<T>();
        try
        {
            if (facts is not null) state.State!.Set(facts);
            await (facts is null
                ? Storage.ClearStateAsync("customer", this.GetGrainId(), state)
                : Storage.WriteStateAsync("customer", this.GetGrainId(), state));
            return WriteResult.Written;
        }
        catch (UniqueIndexException)
        {
            return WriteResult.ValueIsTaken;
        }
        catch (InconsistentStateException)
        {
            return WriteResult.HadExpired;
        }
        catch (InvalidOperationException refused) when (refused.Message.Contains("which this writer does not know"))
        {
            return WriteResult.SiloLacksIndex;
        }
    }
}
