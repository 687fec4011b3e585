using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Grains;

/// <summary>
/// Orleans logs each change of its ring at Information, under the name of every grain service. Ours do not use the ring.
/// </summary>
internal static class GrainServiceLog
{
    /// <summary>Leaves out those lines, unless the application has a rule for exactly this service.</summary>
    public static IServiceCollection QuietGrainService<TService>(this IServiceCollection services) =>
        services.PostConfigure<LoggerFilterOptions>(filters =>
        {
            string category = typeof(TService).FullName!;
            LoggerFilterRule? wider = filters.Rules
                .Where(rule => rule.ProviderName is null
                    && category.StartsWith(rule.CategoryName ?? "", StringComparison.OrdinalIgnoreCase))
                .OrderBy(rule => rule.CategoryName?.Length ?? 0).LastOrDefault();
            if (wider?.CategoryName != category && (wider is null ? filters.MinLevel : wider.LogLevel) == LogLevel.Information)
                filters.Rules.Add(new LoggerFilterRule(providerName: null, category, LogLevel.Warning, wider?.Filter));
        });
}
