using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.GrainDirectory;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.Server;
using Orleans.Storage;

[assembly: RegisterProvider(ProviderSection.Type, "Clustering", "Silo", typeof(ConfiguredClustering))]
[assembly: RegisterProvider(ProviderSection.Type, "GrainStorage", "Silo", typeof(ConfiguredGrainStorage))]
[assembly: RegisterProvider(ProviderSection.Type, "Reminders", "Silo", typeof(ConfiguredReminders))]
[assembly: RegisterProvider(ProviderSection.Type, "GrainDirectory", "Silo", typeof(ConfiguredGrainDirectory))]

namespace Orleans.Raft.Server;

/// <summary>Orleans calls this for the section <c>Orleans:Clustering</c>.</summary>
internal sealed class ConfiguredClustering : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        configurationSection.RefuseKeysExcept();
        builder.UseOrleansRaftClustering();
    }
}

/// <summary>Orleans calls this for each section <c>Orleans:GrainStorage:NAME</c>.</summary>
internal sealed class ConfiguredGrainStorage : IProviderBuilder<ISiloBuilder>
{
    private const string SerializerKey = "SerializerKey";

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        configurationSection.RefuseKeysExcept(nameof(OrleansRaftGrainStorageOptions.DeleteStateOnClear),
            nameof(OrleansRaftGrainStorageOptions.MaxStateBytes), SerializerKey);
        builder.AddOrleansRaftGrainStorage(name!, options =>
        {
            options.DeleteStateOnClear =
                configurationSection.GetValue(nameof(options.DeleteStateOnClear), options.DeleteStateOnClear);
            options.MaxStateBytes = configurationSection.GetValue(nameof(options.MaxStateBytes), options.MaxStateBytes);
        });
        if (configurationSection[SerializerKey] is not { Length: > 0 } key) return;
        builder.Services.AddOptions<OrleansRaftGrainStorageOptions>(name).Configure<IServiceProvider>(
            (options, services) => options.GrainStorageSerializer = services.GetKeyedService<IGrainStorageSerializer>(key)
                ?? throw new OrleansConfigurationException($"{configurationSection.Path}:{SerializerKey} is '{key}'; "
                    + $"it must be the key of an {nameof(IGrainStorageSerializer)} among the silo's services."));
    }
}

/// <summary>Orleans calls this for the section <c>Orleans:Reminders</c>.</summary>
internal sealed class ConfiguredReminders : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        configurationSection.RefuseKeysExcept();
        builder.UseOrleansRaftReminders();
    }
}

/// <summary>Orleans calls this for each section <c>Orleans:GrainDirectory:NAME</c>.</summary>
internal sealed class ConfiguredGrainDirectory : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        configurationSection.RefuseKeysExcept();
        // Orleans calls its default storage "Default" but its default directory "default". Both spellings mean it here.
        if (GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY.Equals(name, StringComparison.OrdinalIgnoreCase))
            builder.AddOrleansRaftGrainDirectoryAsDefault();
        else
            builder.AddOrleansRaftGrainDirectory(name!);
    }
}
