using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers a silo's secret and TLS, its access rules and the limits of its gateway.</summary>
internal static class SecurityServices
{
    /// <summary>A second call does nothing.</summary>
    public static void AddSecurity(this ISiloBuilder builder)
    {
        IServiceCollection services = builder.Services;
        if (services.Any(service => service.ServiceType == typeof(SiloSecurity))) return;
        services.ReadFirst<OrleansRaftSiloSecurityOptions>(builder.Configuration);
        services.AddLateServices().AddSingleton(Create).AddSecretKeeper();
        services.AddGrainService<ClientIdPeer>().QuietGrainService<ClientIdPeer>().AddSingleton<ClientIdPeers>();
        services.AddSingleton(provider =>
            new ClientIds(provider.GetOptions<SiloMessagingOptions>().ClientDropTimeout, TimeProvider.System));
        KeyRingJob.AddTo(services);
        services.AddHealthChecks().AddCheck<SecurityCheck>("orleans-raft-security", tags: ["security"]);
        services.AddSingleton(provider => provider.GetRequiredService<SiloSecurity>().Protection);
        services.AddSingleton(provider => provider.GetRequiredService<SiloSecurity>().Secret);
        ProtectionReport.AddTo(services);
        services.AddSingleton(new GatewayLoad(CallMemory.HeapBytes / 16, TimeProvider.System));
        SiloConnections.Protect(services);
        services.AddSingleton(provider => OrleansTie.CheckOf(ServerTies.Of(provider.GetRequiredService<SiloSecurity>(),
            restoresOrFollows: provider.GetService<BackupSettings>() is { Source: not StoreSource.None }))(provider));
    }

    /// <exception cref="OrleansConfigurationException">The silo would be open.</exception>
    private static SiloSecurity Create(IServiceProvider services)
    {
        OrleansRaftSiloSecurityOptions options =
            services.GetRequiredService<IOptions<OrleansRaftSiloSecurityOptions>>().Value;
        IPAddress? address =
            SiloProtection.FindOpenAddress(services.GetRequiredService<IOptions<EndpointOptions>>().Value);
        IExposureMemory? memory = services.GetService<IExposureMemory>();
        if (address is not null && (options.Secret ?? options.SecretFile) is null && !options.UsesTls)
            throw SiloProtection.RefuseOpen(address);
        var security = new SiloSecurity(options,
            services.GetRequiredService<ILoggerFactory>().CreateLogger(SecurityLog.Category), address is null,
            memory?.LastExposure);
        bool reliesOnAccounts = security.Tls is { AllowsPlain: true, ChecksAccounts: true };
        if (reliesOnAccounts && SiloConnections.Middleware.Member is null) AccountCheck.RefuseWithoutMiddleware();
        if (reliesOnAccounts) AccountCheck.WarnIfOff(security.Logger);
        memory?.Begin(security.Exposure);
        if (security.WhyOpen is { } why) SecretLog.Open(security.Logger, why);
        // The keeper is made later, because it needs services that need this one.
        security.Tls.FindToken = (id, token) => services.GetRequiredService<SecretKeeper>().Tokens is { } tokens
            ? tokens.FindAsync(id, token)
            : Task.FromResult(security.Rules.FindToken(id).Key);
        return security;
    }

    private sealed class SecurityCheck(SiloSecurity security) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(
            HealthCheckContext context, CancellationToken cancellationToken = default) =>
            Task.FromResult(
                security.Problem is { } why ? HealthCheckResult.Degraded(why) : HealthCheckResult.Healthy());
    }
}
