using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>
/// The face of a silo's <see cref="Router"/>: it tells clients which group owns which keys, and the cluster's status.
/// It also takes the tools' reports for the audit log, and encrypts the clients' keys of Data Protection. The silo that
/// receives a call answers it.
/// </summary>
[StoreGrain("router")]
[StatelessWorker, Reentrant, GrainDirectory(NoDirectory.Name)]
internal sealed class RouterGrain(Router router, StatusCollector status, AuditLog audit, GatewayClients clients)
    : Grain, IRouterGrain, IAuditGrain, IKeyRingGrain, IIncomingGrainCallFilter
{
    /// <summary>A grain's method does not know its caller, so the filter passes it along.</summary>
    private static readonly AsyncLocal<GrainId?> s_caller = new();

    /// <summary>Null in a silo without the package <c>Orleans.Raft.Server</c>, which has no secret.</summary>
    private IKeyRingCipher? Cipher => ServiceProvider.GetService<IKeyRingCipher>();

    public Task<RoutesMessage> GetRoutes() => Task.FromResult(router.Message);

    public Task<RoutesMessage?> WaitForRoutes(Guid seen) => router.NextAsync(seen);

    public Task<ClusterViewMessage> GetStatus() => status.CollectAsync();

    public Task Report(string action, byte[] target, string outcome)
    {
        audit.Write(clients.Describe(s_caller.Value), action, target, outcome);
        return Task.CompletedTask;
    }

    public Task<byte[]> Encrypt(string key, byte[] row) =>
        Cipher?.EncryptAsync(key, row, CancellationToken.None) ?? Task.FromResult(row);

    public Task<byte[]?> Decrypt(string key, byte[] row) =>
        Cipher?.DecryptAsync(key, row, CancellationToken.None) ?? Task.FromResult<byte[]?>(null);

    async Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context)
    {
        s_caller.Value = context.SourceId;
        await context.Invoke();
    }
}
