using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.Common;

internal static class SecurityConfiguration
{
    /// <summary>Reads options from the configuration before any code sets them, so that code overrides it.</summary>
    public static void ReadFirst<T>(this IServiceCollection services, IConfiguration configuration)
        where T : OrleansRaftTlsOptions => services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<T>>(
            new ConfigureOptions<T>(options => options.Read(configuration))));
}
