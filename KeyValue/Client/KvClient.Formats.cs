using System.ComponentModel;

namespace Orleans.Raft.KeyValue;

/// <content>Tells which formats the cluster writes.</content>
public sealed partial class KvClient
{
    /// <summary>The oldest release that can read the cluster's data, such as <c>0.2.0</c>.</summary>
    /// <exception cref="UnavailableException">The cluster did not answer before the deadline.</exception>
    /// <exception cref="UpgradeNeededException">The formats are newer than this client.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<string> GetFormatsAsync(CancellationToken cancellationToken = default)
    {
        TimeSpan deadline = NextDeadline();
        // The known level may be out of date, so ask the cluster.
        await LoadRoutesAsync(deadline, cancellationToken);
        await WaitForLevelAsync(deadline, cancellationToken);
        return _routes!.Ranges.Level is var level && level <= FeatureLevel.Highest.Number
            ? FeatureLevel.Of(level).Program
            : throw new UpgradeNeededException("The cluster's formats are newer than this client; use a newer one.");
    }
}
