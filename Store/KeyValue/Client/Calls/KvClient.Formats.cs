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
        return Routes!.Ranges.Level is var level && level <= FeatureLevel.Highest.Number
            ? FeatureLevel.Of(level).Program
            : throw new UpgradeNeededException("The cluster's formats are newer than this client; use a newer one.");
    }

    /// <summary>
    /// Ends the wait after an upgrade, up to a feature level. A call or setting that came with that level begins with
    /// this. Calls of earlier versions must not: they keep to the formats that the cluster uses.
    /// </summary>
    /// <param name="what">The subject of the error's sentence.</param>
    /// <exception cref="UpgradeNeededException">Some node does not support the level.</exception>
    internal async Task UseFormatsAsync(int level, string what, CancellationToken token)
    {
        if (Routes?.Ranges.Level >= level) return;
        AdministrationAnswer answer = await new AdministrationClient(Connection, _time, Options.BoundedTimeout)
            .AskAsync(new FinishUpgradeRequest { Level = level }, token);
        if (answer.Status == AdministrationStatus.Refused)
            throw new UpgradeNeededException($"{FeatureLevel.Refusal(what, level)}. {answer.Text}");
        TimeSpan deadline = NextDeadline();
        await LoadRoutesAsync(deadline, token);
        await AwaitLevelAsync(level, what, deadline, token);
    }

    /// <summary>Begins an application's call that came with <see cref="FeatureLevel.Release060"/> or later.</summary>
    /// <inheritdoc cref="UseFormatsAsync"/>
    private async Task RequireNewLevelAsync(int level, string what, TimeSpan deadline, CancellationToken token)
    {
        // The known level may be out of date, or a new cluster may not know its own yet.
        await LoadRoutesAsync(deadline, token);
        await WaitForLevelAsync(deadline, token);
        try
        {
            await UseFormatsAsync(level, what, token);
        }
        catch (AccessDeniedException)
        {
            throw new UpgradeNeededException($"{FeatureLevel.Refusal(what, level)}, and its formats; nothing "
                + "was sent. This client may not switch to them. Ask an administrator to run 'upgrade finish'.");
        }
    }

    /// <exception cref="UpgradeNeededException">The cluster stays below the level.</exception>
    private async Task AwaitLevelAsync(int level, string what, TimeSpan deadline, CancellationToken token)
    {
        TimeSpan refusesAt = deadline - (Options.BoundedTimeout / 2);
        // A cluster that has just been upgraded raises its level within a second or two.
        for (int failures = 1; Routes!.Ranges.Level < level; failures++)
        {
            if (failures > 1 && Now >= refusesAt)
                throw new UpgradeNeededException(
                    $"{FeatureLevel.Refusal(what, level)}, without KeepFormats; nothing was sent.");
            if (failures > 1) await BackOffAsync(failures, deadline);
            await LoadRoutesAsync(deadline, token);
            await WaitForLevelAsync(deadline, token);
        }
    }
}
