using System.Text;
using Orleans.LeaseProviders;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Keeps each lease as a row with a time to live. The row's value is the lease's token.</summary>
internal sealed class RaftLeaseProvider(Lazy<IKeyValueStore> store, string serviceId, ProviderRuntime runtime)
    : ILeaseProvider
{
    public Task<AcquireLeaseResult[]> Acquire(string category, LeaseRequest[] leaseRequests) =>
        Together.AllAsync(
            leaseRequests.Select(request => LeaseAsync(category, request.ResourceKey, request.Duration, null)));

    public Task<AcquireLeaseResult[]> Renew(string category, AcquiredLease[] aquiredLeases) => Together.AllAsync(
        aquiredLeases.Select(lease => LeaseAsync(category, lease.ResourceKey, lease.Duration, lease.Token ?? "")));

    public Task Release(string category, AcquiredLease[] aquiredLeases) => Together.AllAsync(aquiredLeases.Select(lease =>
    {
        byte[] key = KeyOf(category, lease.ResourceKey);
        return store.Value.Transaction().RequireValue(key, Encoding.UTF8.GetBytes(lease.Token ?? "")).Delete(key)
            .CommitAsync();
    }));

    private byte[] KeyOf(string category, string resource) =>
        ProviderKeys.Encode(ProviderKeys.Prefix("leases", serviceId, category) + ProviderKeys.Part(resource));

    /// <param name="held">The token of the lease to renew; null to take a new lease.</param>
    private async Task<AcquireLeaseResult> LeaseAsync(string category, string resource, TimeSpan duration, string? held)
    {
        if (held is not null && duration <= TimeSpan.Zero) return Refusal(resource, held);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        byte[] key = KeyOf(category, resource);
        string token = held ?? $"{runtime.NewId():N}";
        byte[] value = Encoding.UTF8.GetBytes(token);
        StoreTransaction lease = store.Value.Transaction().UseReserve().Put(key, value, duration);
        // The store counts the duration from a later moment, so the holder's view of the lease ends first.
        DateTime start = runtime.Now.UtcDateTime;
        try
        {
            if (held is null && await RestoreEnd.FindWaitAsync(store.Value, duration, default) > TimeSpan.Zero)
                return Refusal(resource, held);
            return (await (held is null ? lease.RequireAbsent(key) : lease.RequireValue(key, value)).CommitAsync())
                .Committed
                ? new AcquireLeaseResult(new AcquiredLease(resource, duration, token, start), ResponseCode.OK, null)
                : Refusal(resource, held);
        }
        catch (KeyValueException failure) when (failure.IsStoreOutage())
        {
            return new AcquireLeaseResult(new AcquiredLease(resource), ResponseCode.TransientFailure, failure);
        }
    }

    private static AcquireLeaseResult Refusal(string resource, string? held) => new(new AcquiredLease(resource),
        held is null ? ResponseCode.LeaseNotAvailable : ResponseCode.InvalidToken, new OrleansException(held is null
            ? $"The lease on '{resource}' has another holder."
            : $"The lease on '{resource}' has expired, or has another holder."));
}
