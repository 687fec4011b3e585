using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Grains;

/// <summary>Keeps the machine's other accounts out of a silo that calls only <c>AddOrleansRaft</c>.</summary>
internal static class OwnAccountConnections
{
    public static bool IsPossible =>
        Type.GetType("Orleans.Configuration.SiloConnectionOptions, Orleans.Runtime") is not null;

    /// <summary>Does nothing unless the check <see cref="IsPossible"/>. The caller must then refuse to start.</summary>
    /// <param name="isNeeded">False if the silo has a check of its own, or is open by choice.</param>
    public static void Protect(IServiceCollection services, Func<IServiceProvider, bool> isNeeded)
    {
        if (IsPossible) AddMiddleware(services, isNeeded);
    }

    /// <summary>The runtime can compile this method only if Orleans has the class.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void AddMiddleware(IServiceCollection services, Func<IServiceProvider, bool> isNeeded) =>
        services.AddOptions<SiloConnectionOptions>().PostConfigure<IServiceProvider>((options, provider) =>
        {
            if (!isNeeded(provider)) return;
            ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger(SecurityLog.Category);
            AccountCheck.WarnIfOff(logger);
            var log = new SecurityLog(logger);
            options.ConfigureSiloInboundConnection(builder => Check(new MiddlewarePipeline(builder), "silo", log));
            options.ConfigureGatewayInboundConnection(builder =>
                Check(new MiddlewarePipeline(builder), "gateway", log));
        });

    private static void Check(MiddlewarePipeline pipeline, string port, SecurityLog log) =>
        pipeline.Use((connection, next) =>
        {
            if (!LocalAccounts.IsStranger(connection.LocalEndPoint, connection.RemoteEndPoint)) return next();
            log.RefusedConnection(connection.RemoteEndPoint, port, LocalAccounts.Stranger);
            return Task.CompletedTask;
        });
}
