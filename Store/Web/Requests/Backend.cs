using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>The cluster that the routes serve. A silo, a client and the embedded host each have their own parts.
/// </summary>
/// <remarks>They are resolved at their first use, because a silo's store must not be made before the silo starts.
/// </remarks>
internal sealed class Backend(IServiceProvider services)
{
    public IKeyValueStore Store => field ??= Keys.ForProviders();

    /// <summary>The store as an application sees it, whose listings skip the providers' rows.</summary>
    public IKeyValueStore Keys => field ??= services.GetRequiredService<IKeyValueStore>();

    /// <summary>For the records of backups. In a closed store, they must not share a batch with calls that are refused.</summary>
    public IKeyValueStore Records => Backups?.Store ?? Store;

    public KvClient Client => Store as KvClient ?? services.GetService<KvClient>()?.ForProviders()
        ?? throw new Refusal(409, "Refused", "This needs the store's own client, which the application has replaced.");

    public IClusterAdministration Administration => field ??= services.GetRequiredService<IClusterAdministration>();

    /// <summary>Null if no silo can be asked about states.</summary>
    public IStateEditor? States => services.GetService<IStateEditor>();

    /// <summary>Null in the embedded host.</summary>
    public IAuditLog? AuditLog => services.GetService<IAuditLog>();

    /// <summary>Null unless the nodes run in this process.</summary>
    public IFaultControl? Faults => services.GetService<IFaultControl>();

    /// <summary>Null in the embedded host.</summary>
    public string? ClusterName => services.GetService<ClusterName>()?.Value;

    /// <summary>Null outside a silo.</summary>
    public IBackupWatch? Backups => services.GetService<IBackupWatch>();

    public static Backend Of(IServiceProvider services) =>
        services.GetService<IServiceProviderIsService>()?.IsService(typeof(IClusterAdministration)) != false
            ? new Backend(services)
            : throw new InvalidOperationException(
                "MapOrleansRaft needs the store. Call UseOrleansRaft on this application's silo or Orleans client.");
}
