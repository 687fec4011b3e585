using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Makes web hosts that share one key ring in the embedded store. Each test begins without any ring.</summary>
public abstract class KeyRingFixture(EmbeddedSite site) : IClassFixture<EmbeddedSite>, IAsyncLifetime
{
    private readonly List<ServiceProvider> _hosts = [];

    protected string Name { get; } = Guid.NewGuid().ToString("N");

    protected string Prefix => $"~orleans/data-protection/{Name}/";

    protected EmbeddedSite Site => site;

    /// <summary>The store as providers see it.</summary>
    protected IKeyValueStore Store => field ??= Build(Services()).GetStore();

    public Task InitializeAsync() => Task.CompletedTask;

    public virtual async Task DisposeAsync()
    {
        foreach (ServiceProvider host in _hosts) await host.DisposeAsync();
        await DeleteRingsAsync();
    }

    protected static IDataProtector Protector(IServiceProvider host) => host.GetDataProtector("cookies");

    protected static IKeyManager KeysOf(IServiceProvider host) => host.GetRequiredService<IKeyManager>();

    protected async Task DeleteRingsAsync()
    {
        foreach (KeyValueEntry row in await Store.ScanAsync(KeyRange.Prefix(KeyRingRow.Root)).ToListAsync())
            await Store.DeleteAsync(row.Key);
    }

    protected async Task<List<KeyValueEntry>> RowsAsync() =>
        await Store.ScanAsync(KeyRange.Prefix($"{Prefix}elements/")).ToListAsync();

    protected ServiceProvider Host(string? name = null, Action<IDataProtectionBuilder>? more = null) => Host(keys =>
    {
        keys.PersistKeysToOrleansRaft(name ?? Name);
        more?.Invoke(keys);
    });

    protected ServiceProvider Host(Action<IDataProtectionBuilder> persist)
    {
        IServiceCollection services = Services();
        persist(services.AddDataProtection());
        return Build(services);
    }

    private IServiceCollection Services() => new ServiceCollection().AddSingleton<IKeyValueStore>(site.Cluster.Client);

    private ServiceProvider Build(IServiceCollection services)
    {
        _hosts.Add(services.BuildServiceProvider());
        return _hosts[^1];
    }
}
