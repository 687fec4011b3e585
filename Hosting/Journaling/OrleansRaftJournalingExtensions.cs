using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Journaling;
using Orleans.Journaling.Json;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Journaling;
using Orleans.Raft.Server;
using Orleans.Raft.States;

[assembly: RegisterProvider(
    ProviderSection.Type, "Journaling", "Silo", typeof(OrleansRaftJournalingExtensions.ConfiguredJournaling))]

namespace Orleans.Hosting;

/// <summary>Keeps Orleans' journals and durable jobs in the silos' replicated store.</summary>
public static class OrleansRaftJournalingExtensions
{
    private const string DefaultName = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    /// <summary>
    /// Adds journal storage, for <c>DurableGrain</c> and its values, lists, dictionaries and queues. A write returns
    /// when a majority of replicas has it on disk.
    /// </summary>
    /// <param name="name">Grains use the default. Like the service id, the name is part of every key.</param>
    public static ISiloBuilder AddOrleansRaftJournalStorage(this ISiloBuilder builder, string name = DefaultName)
    {
        TestedAlpha.Require(typeof(IJournalStorage).Assembly, typeof(DurableJobsOptions).Assembly);
        ProviderServices.RequireStore(builder).AddSingleton(new OwnUnmovableProvider(ElsewhereRow.Journals + name))
            .AddTypeCheck().PostConfigure<JsonJournalOptions>(KeepReflection).TryAddSingleton(FormatOf);
        return builder.AddJournalStorage(name, services => new RaftJournals(services.GetStore(),
            new JournalKeys(services.GetCluster().ServiceId, name),
            services.GetRequiredService<IOptions<JournaledStateManagerOptions>>().Value.JournalFormatKey,
            services.GetRequiredService<IClusterMembershipService>(), services.GetRequiredService<ProviderRuntime>(),
            ActivatorUtilities.CreateInstance<JournalChecks>(services, name),
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping));
    }

    /// <summary>
    /// Turns durable jobs on, and keeps them in journal storage of the given name, which this adds. A job runs at least
    /// once, even if its silo dies or the cluster is down when it is due.
    /// </summary>
    public static ISiloBuilder UseOrleansRaftDurableJobs(
        this ISiloBuilder builder, Action<DurableJobsOptions>? configure = null, string name = DefaultName) =>
        builder.AddOrleansRaftJournalStorage(name).UseJournaledDurableJobs(options =>
        {
            options.ActiveProviderName = name;
            // By default Orleans abandons jobs for good once four silos have died while they held them.
            options.MaxAdoptedCount = int.MaxValue;
            configure?.Invoke(options);
        }).ConfigureServices(services =>
            services.AddOptions<DurableJobsOptions>().PostConfigure<IServiceProvider>(KeepRefusedJobs));

    private static JournalFormat FormatOf(IServiceProvider services) =>
        new(services.GetRequiredService<IOptions<JournaledStateManagerOptions>>().Value.JournalFormatKey switch
        {
            "json" => StoredFormat.Text,
            "orleans-binary" => StoredFormat.Binary,
            _ => StoredFormat.Other,
        });

    /// <summary>During a demotion the store still takes writes, so a job whose grain is refused could be dropped for good.</summary>
    private static void KeepRefusedJobs(DurableJobsOptions options, IServiceProvider services)
    {
        if (options.ShouldRetry is not { } policy) return;
        options.ShouldRetry = (job, failure) => policy(job, failure) ?? (services.GetService<ClosedActivations>()?.WhyRefused is null
            ? null
            : services.GetRequiredService<ProviderRuntime>().Time.GetUtcNow().AddSeconds(5));
    }

    /// <summary>
    /// Orleans gives the JSON of journals no resolver, or only one for its jobs. Without reflection, no durable grain
    /// could store a value of the application.
    /// </summary>
    private static void KeepReflection(JsonJournalOptions options)
    {
        if (JsonSerializer.IsReflectionEnabledByDefault && options.SerializerOptions.TypeInfoResolverChain.All(
            resolver => resolver.GetType().Assembly == typeof(DurableJobsOptions).Assembly))
            options.AddTypeInfoResolver(new DefaultJsonTypeInfoResolver());
    }

    /// <summary>Orleans calls this for each section <c>Orleans:Journaling:NAME</c>.</summary>
    internal sealed class ConfiguredJournaling : IProviderBuilder<ISiloBuilder>
    {
        private const string JobsKey = "DurableJobs";

        public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
        {
            configurationSection.RefuseKeysExcept(JobsKey);
            if (configurationSection.GetValue<bool>(JobsKey)) builder.UseOrleansRaftDurableJobs(name: name!);
            else builder.AddOrleansRaftJournalStorage(name!);
        }
    }
}
