using System.Globalization;
using Orleans.Journaling;

namespace Orleans.Raft.Journaling;

/// <summary>
/// A shard of jobs names the membership version at which its owner took it, and Orleans runs no shard until the cluster
/// has reached that version. A restored cluster counts from zero again, so such a version must go.
/// </summary>
/// <remarks>One instance serves one listing, so that only its first shard waits for the membership.</remarks>
internal sealed class RestoredShards(IClusterMembershipService membership)
{
    public const string VersionProperty = "DurableJobsMembershipVersion";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private bool _hasWaited;

    /// <summary>Whether the metadata names a version that this cluster has never had.</summary>
    public async ValueTask<bool> IsFromAnotherClusterAsync(IJournalMetadata metadata, CancellationToken token)
    {
        if (!metadata.Properties.TryGetValue(VersionProperty, out string? text)
            || !long.TryParse(text, CultureInfo.InvariantCulture, out long version)
            || version <= membership.CurrentSnapshot.Version.Value) return false;
        if (_hasWaited) return true;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(Patience);
        try
        {
            await membership.Refresh(new MembershipVersion(version), limit.Token).AsTask().WaitAsync(limit.Token);
        }
        catch (OperationCanceledException) when (!token.IsCancellationRequested)
        {
            _hasWaited = true;
        }
        return version > membership.CurrentSnapshot.Version.Value;
    }
}
