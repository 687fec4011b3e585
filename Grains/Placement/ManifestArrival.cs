using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;

namespace Orleans.Raft.Grains;

/// <summary>Lets a silo that starts wait for the manifests of others, which Orleans fetches in the background.</summary>
internal sealed class ManifestArrival(
    IClusterManifestProvider manifests, IClusterMembershipService membership,
    IOptions<ClusterMembershipOptions> options)
{
    private static readonly TimeSpan LeastTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Checks the condition again whenever a manifest arrives, or the membership changes.</summary>
    /// <returns>False if the time is up. After a crash of all silos, the membership names some that never answer.</returns>
    public async Task<bool> TryWaitAsync(Func<ClusterManifest, bool> isEnough, CancellationToken token)
    {
        if (isEnough(manifests.Current)) return true;
        TimeSpan probe = options.Value.ProbeTimeout;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(probe > LeastTimeout ? probe : LeastTimeout);
        Task[] watches = [WatchAsync(manifests.Updates), WatchAsync(membership.MembershipUpdates)];
        await Task.WhenAny(watches);
        await limit.CancelAsync();
        await Task.WhenAll(watches);
        token.ThrowIfCancellationRequested();
        return isEnough(manifests.Current);

        async Task WatchAsync<T>(IAsyncEnumerable<T> updates)
        {
            try
            {
                await foreach (T _ in updates.WithCancellation(limit.Token))
                    if (isEnough(manifests.Current)) return;
            }
            catch (OperationCanceledException) when (limit.IsCancellationRequested)
            {
                // The time is up, or the other watch has seen enough.
            }
        }
    }
}
