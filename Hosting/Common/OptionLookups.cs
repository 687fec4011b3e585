using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Raft.Common;

internal static class OptionLookups
{
    public static T GetOptions<T>(this IServiceProvider services) where T : class =>
        services.GetRequiredService<IOptions<T>>().Value;

    public static ClusterOptions GetCluster(this IServiceProvider services) => services.GetOptions<ClusterOptions>();
}
