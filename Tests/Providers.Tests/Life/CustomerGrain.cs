using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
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

[GenerateSerializer]
public sealed record Visit(string? Name);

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
    /// <param name="visit">If given, the same commit stores it as a second state, and as the name of the only reminder.</param>
    Task<(WriteResult Result, SiloAddress Silo)> Write(CustomerFacts? facts, string? visit);

    Task<(string? Visit, string? Reminder)> ReadVisit();

    Task<CustomerFacts?> Read();

    /// <summary>Lets Orleans place the grain again.</summary>
    Task Leave();
}

/// <summary>Uses the class of its silo's build.</summary>
public sealed class CustomerGrain : Grain, ICustomerGrain, IRemindable
{
    private IGrainStorage Storage => ServiceProvider.GetRequiredKeyedService<IGrainStorage>("Default");

    private bool IsRenamed => ServiceProvider.GetRequiredService<TeamBuild>().IsRenamed;

    public async Task<(WriteResult Result, SiloAddress Silo)> Write(CustomerFacts? facts, string? visit) =>
        (await (IsRenamed ? WriteAsync<Buyer>(facts, visit) : WriteAsync<Customer>(facts, visit)), GrainContext.Address.SiloAddress!);

    public async Task<CustomerFacts?> Read() =>
        IsRenamed ? FactsOf(await ReadAsync<Buyer>()) : FactsOf(await ReadAsync<Customer>());

    public async Task<(string? Visit, string? Reminder)> ReadVisit() =>
        ((await ReadAsync<Visit>("visit")).State.Name, (await this.GetReminders()).SingleOrDefault()?.ReminderName);

    public Task ReceiveReminder(string reminderName, TickStatus status) => Task.CompletedTask;

    public Task Leave()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    private static CustomerFacts? FactsOf<T>(IStorage<T> state) where T : ICustomerState =>
        state.RecordExists ? state.State!.Get() : null;

    private async Task<IStorage<T>> ReadAsync<T>(string name = "customer")
    {
        var state = new StateStorageBridge<T>(name, GrainContext, Storage);
        await state.ReadStateAsync();
        return state;
    }

    private async Task WriteWithVisitAsync(IStorage customer, string name)
    {
        IStorage<Visit> visit = await ReadAsync<Visit>("visit");
        if (visit.State.Name is { } former) this.StageReminderRemoval(former);
        this.StageReminder(name, TimeSpan.FromDays(1), TimeSpan.FromDays(1));
        visit.State = new(name);
        await this.WriteStatesAsync(customer, visit);
    }

    private async Task<WriteResult> WriteAsync<T>(CustomerFacts? facts, string? visit) where T : ICustomerState
    {
        IStorage<T> state = await ReadAsync<T>();
        try
        {
            if (facts is not null) state.State!.Set(facts);
            await (facts is null ? state.ClearStateAsync() : visit is null ? state.WriteStateAsync() : WriteWithVisitAsync(state, visit));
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
        catch (OrleansException refused) when (refused.Message.Contains("which this writer does not know"))
        {
            return WriteResult.SiloLacksIndex;
        }
    }
}
