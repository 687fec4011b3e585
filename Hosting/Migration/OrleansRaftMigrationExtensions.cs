using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.Migration;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Puts the store in front of the providers that the silo has at this point. Call these after adding them.
/// </summary>
public static class OrleansRaftMigrationExtensions
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    /// <summary>
    /// Moves the states of a grain storage into the store. Once all silos have this line, writes go to the store, and
    /// reads fall through to the other storage. Reminders move together with the default storage. If the settings
    /// <c>OrleansRaft:Copy:NAME</c> name a source, the remaining states are copied in the background.
    /// </summary>
    /// <exception cref="OrleansConfigurationException">One of those settings is wrong.</exception>
    public static ISiloBuilder MoveIntoOrleansRaft(this ISiloBuilder builder, string name = Default)
    {
        AddMove(builder, name, MoveDirection.In);
        if (CopySettings.Read(builder.Configuration, name) is not { } settings) return builder;
        builder.Services.AddSingleton(new CopySection(settings.Path));
        return builder.CopyIntoOrleansRaft(_ => settings.Source, settings.Options, name);
    }

    /// <summary>
    /// Moves the store's states into another grain storage of the same name. Once all silos have this line, writes go
    /// to both. Reminders move together with the default storage.
    /// </summary>
    public static ISiloBuilder MoveOutOfOrleansRaft(this ISiloBuilder builder, string name = Default) =>
        AddMove(builder, name, MoveDirection.Out);

    /// <summary>
    /// Copies the states and reminders of <see cref="MoveIntoOrleansRaft"/> in the background, once the move has begun.
    /// One silo copies at a time, and another resumes after it. <c>kv moves</c> shows the report, and finishes the move.
    /// </summary>
    /// <param name="source">Is called at most once on each silo.</param>
    public static ISiloBuilder CopyIntoOrleansRaft(this ISiloBuilder builder,
        Func<IServiceProvider, StateSource> source, CopyOptions? options = null, string name = Default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        if (options is { IsDryRun: true })
            throw new ArgumentException(
                "The background copy cannot be a dry run. Call CopyInAsync for one.", nameof(options));
        ProviderServices.RequireStore(builder)
            .AddSingleton<Job>(services => new CopyJob(services, name, source, options ?? new()));
        return builder;
    }

    private static ISiloBuilder AddMove(ISiloBuilder builder, string name, MoveDirection direction)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        IServiceCollection services = ProviderServices.RequireStore(builder);
        if (services.Has<MoveStages>(name))
            throw new InvalidOperationException($"The grain storage '{name}' has a migration already. Keep one of the two.");
        services.AddKeyedSingleton(name,
            (provider, _) => ActivatorUtilities.CreateInstance<MoveStages>(provider, name, direction));
        services.AddKeyedSingleton(name, (provider, _) =>
            new GrainStateMove(name, ActivatorUtilities.CreateInstance<GrainStateMove.Parts>(provider)));
        services.AddSingleton<Job>(provider => ActivatorUtilities.CreateInstance<MoveStarter>(
            provider, name, provider.GetRequiredKeyedService<MoveStages>(name)));
        services.AddKeyedSingleton(name, (provider, _) => ActivatorUtilities.CreateInstance<MoveWatch>(provider, name));
        services.AddSingleton<Job>(provider => provider.GetRequiredKeyedService<MoveWatch>(name));
        ServiceDescriptor? states = WrapStorage(services, name), reminders = name == Default ? WrapReminders(services) : null;
        services.AddSingleton<IGrainPropertiesProvider>(new MoveManifest(name, services, states, reminders));
        if (name != Default) return builder;
        return builder.ConfigureServices(
            all => all.AddSingleton(provider => provider.GetRequiredKeyedService<GrainStateMove>(name)));
    }

    /// <returns>The new registration, or null if there is no such storage.</returns>
    private static ServiceDescriptor? WrapStorage(IServiceCollection services, string name)
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(IGrainStorage)
            && name.Equals(service.ServiceKey)) is not { } other) return null;
        services.AddSingleton<IArrivingStates>(provider => provider.GetRequiredKeyedService<MoveStages>(name));
        services.AddStateStore(name, configure: null);
        // A cleared state keeps a row, whatever the application sets, so that reads do not fall through to its old value.
        services.PostConfigure<OrleansRaftGrainStorageOptions>(name, options => options.DeleteStateOnClear = false);
        services.AddKeyedSingleton(name, (provider, _) =>
        {
            var storage = (IGrainStorage)(other.KeyedImplementationInstance
                ?? other.KeyedImplementationFactory?.Invoke(provider, name)
                ?? ActivatorUtilities.CreateInstance(provider, other.KeyedImplementationType!));
            if (storage is RaftGrainStorage) return storage;
            return new MovingGrainStorage(name, storage, new(provider), new(provider), new(provider),
                states => ActivatorUtilities.CreateInstance<RaftGrainStorage>(provider, states));
        });
        return services[^1];
    }

    /// <returns>The new registration, or null if there is no reminder table.</returns>
    private static ServiceDescriptor? WrapReminders(IServiceCollection services)
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(IReminderTable) && !service.IsKeyedService)
            is not { } other) return null;
        services.AddSingleton(provider =>
        {
            var table = (IReminderTable)(other.ImplementationInstance ?? other.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, other.ImplementationType!));
            return table is RaftReminderTable
                ? table
                : ActivatorUtilities.CreateInstance<MovingReminderTable>(
                    provider, provider.GetRequiredKeyedService<MoveStages>(Default), table);
        });
        return services[^1];
    }
}
