using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>Registers options so that the order of an application's calls does not matter.</summary>
internal static class OptionServices
{
    public static bool Has<T>(this IServiceCollection services) =>
        services.Any(service => service.ServiceType == typeof(T) && !service.IsKeyedService);

    /// <summary>Reads <see cref="OrleansRaftSiloOptions"/> and the security settings from the configuration when they
    /// are first needed.</summary>
    public static void ReadSiloOptions(this ISiloBuilder builder)
    {
        RehearsalGate.AddTo(builder.Services, builder.Configuration);
        if (builder.Services.Has<SiloOptionsReader>()) return;
        builder.AddSecurity();
        var reader = new SiloOptionsReader(builder.Configuration, builder.Services);
        builder.Services.AddSingleton(reader).AddSingleton<IValidateOptions<OrleansRaftSiloOptions>>(reader);
        builder.Services.ConfigureFirst<OrleansRaftSiloOptions>(reader.Configure);
    }

    /// <summary>Gives the silo the name that is stored in its data directory.</summary>
    public static void KeepSiloName(this IServiceCollection services, Func<IServiceProvider, bool> applies)
    {
        services.AddSingleton(new NameRule(applies));
        // A second step would take the chosen name for the application's, and add the instance's number again.
        if (services.Has<SiloFolder>()) return;
        services.AddSingleton(provider =>
        {
            OrleansRaftSiloOptions options = provider.GetOptions<OrleansRaftSiloOptions>();
            return new SiloFolder(options.DataDirectory, options.StoresData, options.Instance);
        });
        services.AddSingleton<IExposureMemory>(provider => provider.GetRequiredService<SiloFolder>());
        services.Complete<SiloOptions>((silo, provider) =>
        {
            if (!provider.GetServices<NameRule>().Any(rule => rule.Applies(provider))) return;
            silo.SiloName = provider.GetRequiredService<SiloFolder>()
                .ChooseName(provider.GetOptions<OrleansRaftSiloOptions>().Name ?? silo.SiloName);
        });
    }

    /// <summary>Sets defaults. The application's own settings override them.</summary>
    public static void ConfigureFirst<T>(this IServiceCollection services, Action<T> configure) where T : class =>
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<T>>(new ConfigureOptions<T>(configure)));

    /// <summary>Runs after the application has set its options, and before Orleans fills in what is missing.</summary>
    public static void Complete<T>(this IServiceCollection services, Action<T, IServiceProvider> complete)
        where T : class => services.Insert(0, ServiceDescriptor.Singleton<IPostConfigureOptions<T>>(provider =>
            new PostConfigureOptions<T>(Options.DefaultName, options => complete(options, provider))));

    /// <summary>Whether one part of the silo needs the stored name.</summary>
    private sealed record NameRule(Func<IServiceProvider, bool> Applies);
}
