using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Registers a silo's TLS and access rules.</summary>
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
        services.AddSingleton<IPostConfigureOptions<SiloConnectionOptions>, SiloPorts>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, Report>();
    }

    /// <summary>Tells the log and the status how the silo is protected.</summary>
    private sealed class Report(SiloSecurity security, IOptions<EndpointOptions> endpoints,
        IOptions<OrleansRaftOptions> store) : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            store.Value.CertificateEnd = () => security.Tls?.End;
            store.Value.Notice = security.DescribeExposure(endpoints.Value);
            if (store.Value.Notice is { } notice) SecurityLog.Exposed(security.Logger, notice);
        }
    }
}
