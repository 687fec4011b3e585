using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Raft.Backups;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Registers a silo's TLS, its access rules and the limits of its gateway.</summary>
internal static class SecurityServices
{
    /// <summary>A second call does nothing.</summary>
    public static void AddSecurity(this ISiloBuilder builder)
    {
        IServiceCollection services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(SiloSecurity))) return;
        services.ReadFirst<OrleansRaftSiloSecurityOptions>(builder.Configuration);
        services.AddSingleton(provider => new SiloSecurity(
            provider.GetRequiredService<IOptions<OrleansRaftSiloSecurityOptions>>().Value,
            provider.GetRequiredService<ILoggerFactory>().CreateLogger(SecurityLog.Category)));
        services.AddSingleton(provider => provider.GetRequiredService<SiloSecurity>().Protection);
        ProtectionReport.AddTo(services);
        services.AddSingleton(new GatewayLoad(CallMemory.HeapBytes / 16, TimeProvider.System));
        SiloConnections.Protect(services);
        services.AddSingleton(provider => OrleansTie.CheckOf(ServerTies.Of(provider.GetRequiredService<SiloSecurity>(),
            restoresOrFollows: provider.GetService<BackupSettings>() is { Source: not StoreSource.None }))(provider));
    }
}
