using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// Tells a starting silo whether the cluster has reached <see cref="FeatureLevel.Floor"/>. Until then, leaders refuse
/// the commands that the providers use.
/// </summary>
/// <param name="waitsForLevel">Whether the silo also waits while it does not know the cluster's level.</param>
internal sealed class FormatFloor(Router router, SiloVersions versions, Late<SiloStore> store, bool waitsForLevel)
{
    private static readonly string s_release = FeatureLevel.Of(FeatureLevel.Floor).Program;

    public bool KnowsLevel => Level >= 0;

    public bool IsReached => Level is var level && level < 0 ? !waitsForLevel : level >= FeatureLevel.Floor;

    private int Level => router.Routes?.Ranges.Level ?? -1;

    /// <summary>Names the silos that hold the level back, and says what to do.</summary>
    public async Task<string> DescribeAsync(CancellationToken token)
    {
        string[] old = versions.FindSilosBelow(FeatureLevel.Floor);
        string cause = old.Length > 0
            ? $"these silos run a version before {s_release}: {string.Join(", ", old)}"
            : await AskControllerAsync(token);
        return $"it needs the formats of {s_release}, but {cause}. Run {s_release} without KeepFormats on all silos, "
            + "and then its 'kv upgrade finish'. Or stop all silos, and start them with this silo's version";
    }

    private async Task<string> AskControllerAsync(CancellationToken token)
    {
        try
        {
            AdministrationAnswer answer = await store.Value.Administration
                .AdministerAsync(new UpgradeStatusRequest(), token);
            return $"the controller says \"{answer.Text}\"";
        }
        catch (KeyValueException failure)
        {
            return $"the controller has not switched to them ({failure.Message.TrimEnd('.')})";
        }
    }
}
