using System.ComponentModel;

namespace Orleans.Raft.KeyValue;

/// <content>Tells which formats the cluster writes.</content>
public sealed partial class KvClient
{
    /// <summary>The oldest release that can read the cluster's data, such as <c>0.8.0</c>.</summary>
    /// <exception cref="UnavailableException">The cluster did not answer before the deadline.</exception>
    /// <exception cref="UpgradeNeededException">The formats are newer than this client.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async Task<string> GetFormatsAsync(CancellationToken cancellationToken = default)
    {
        int level = await GetLevelAsync(cancellationToken);
        return level <= FeatureLevel.Highest.Number
            ? FeatureLevel.Of(level).Program
            : throw new UpgradeNeededException("The cluster's formats are newer than this client; use a newer one.");
    }

    /// <summary>Asks the cluster for its feature level, and waits until it has settled one.</summary>
    internal Task<int> GetLevelAsync(CancellationToken token) => AwaitLevelAsync(FeatureLevel.First.Number, token);

    /// <summary>
    /// Ends the wait after an upgrade, up to a feature level. A call or setting that came with that level begins with
    /// this. Calls of earlier versions must not: they keep to the formats that the cluster uses.
    /// </summary>
    /// <param name="what">The subject of the error's sentence.</param>
    /// <exception cref="UpgradeNeededException">Some node does not support the level.</exception>
    internal async Task UseFormatsAsync(int level, string what, CancellationToken token)
    {
        if (Routes?.Ranges.Level >= level) return;
        // The routes may be older than the cluster's switch.
        if (await AwaitLevelAsync(FeatureLevel.First.Number, token) >= level) return;
        AdministrationAnswer answer;
        try
        {
            answer = await new AdministrationClient(Connection, _time, Options.BoundedTimeout)
                .AskAsync(new FinishUpgradeRequest { Level = level }, token);
        }
        catch (AccessDeniedException)
        {
            throw new UpgradeNeededException($"{what} needs the formats of {FeatureLevel.Of(level).Program}, and this "
                + "client may not switch the cluster to them. Ask an administrator to run 'kv upgrade finish'.");
        }
        if (answer.Status == AdministrationStatus.Refused)
            throw new UpgradeNeededException($"{FeatureLevel.Refusal(what, level)}. {answer.Text}");
        await AwaitLevelAsync(level, token);
    }

    /// <summary>Asks the cluster for its feature level, until that is at least the given one.</summary>
    /// <remarks>A cluster that has just started or been upgraded settles its level within a second or two.</remarks>
    private async Task<int> AwaitLevelAsync(int least, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        for (int failures = 1; ; failures++)
        {
            int level = (await LoadRoutesAsync(deadline, token)).Ranges.Level;
            if (level >= least) return level;
            if (Now >= deadline)
                throw new UnavailableException("The cluster did not settle its formats before the deadline; nothing "
                    + "was sent. Check that most of the nodes of g0 are up, and try again.");
            await BackOffAsync(failures, deadline);
        }
    }
}
