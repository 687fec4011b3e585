using System.Reflection;
using System.Reflection.Emit;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A later Orleans has its journaling in another namespace. No check may take that for "no journal".</summary>
public sealed class MovedJournalingTests
{
    private const string Moved = "Orleans.Durable.Journaling";

    private readonly ModuleBuilder _module = AssemblyBuilder
        .DefineDynamicAssembly(new AssemblyName("LaterOrleans"), AssemblyBuilderAccess.RunAndCollect)
        .DefineDynamicModule("LaterOrleans");

    [Fact]
    public void The_states_of_a_durable_grain_are_not_overlooked()
    {
        Type grain = Define("Shop.CartGrain", parent: Define($"{Moved}.DurableGrain"));
        var refusal = Assert.Throws<OrleansConfigurationException>(() => DurableStates.NamesOf(grain));
        Assert.Contains(Moved, refusal.Message);
    }

    [Fact]
    public void A_provider_of_journals_is_not_overlooked()
    {
        Type provider = Define($"{Moved}.IJournalStorageProvider");
        IServiceCollection registered = new ServiceCollection().AddSingleton(provider);
        using ServiceProvider services = registered.BuildServiceProvider();
        var providers = new UnmovableProviders(registered, services, new OtherProviders(registered, services));
        Assert.Contains(Moved, Assert.Throws<OrleansConfigurationException>(() => providers.MayHaveAny).Message);
    }

    [Fact]
    public void A_class_of_the_application_may_have_such_a_name() =>
        Assert.Empty(DurableStates.NamesOf(Define("Shop.Journaling.DurableGrain")));

    private Type Define(string name, Type? parent = null) =>
        _module.DefineType(name, TypeAttributes.Public, parent).CreateType();
}
