using System.Text.RegularExpressions;
using Orleans.Raft.Simulator;

namespace Orleans.Raft.Simulation.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed partial class LineageRunTests
{
    [Fact]
    public void Clusters_around_one_destination_keep_the_rules_through_every_kind_of_event()
    {
        HashSet<string> missing =
        [
            "restore", "named-restore", "refused", "standby", "demote", "promote", "not-promoted", "clone", "stop", "loss",
            "return", "unmount", "mount", "choice", "scheduled",
        ];
        for (int seed = 1; seed <= 100 && (seed <= 10 || missing.Count > 0); seed++)
        {
            var run = new LineageRun(seed);
            if (run.Run() is { } violation) Assert.Fail($"lineage --seed {seed}: {violation}");
            missing.ExceptWith(run.Story);
        }
        Assert.Empty(missing);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_seed_repeats_its_run(int seed)
    {
        List<string> first = [], second = [];
        new LineageRun(seed, trace: first.Add).Run();
        new LineageRun(seed, trace: second.Add).Run();
        Assert.Equal(first.Select(line => BackupId().Replace(line, "")), second.Select(line => BackupId().Replace(line, "")));
    }

    /// <summary>The ids of scheduled backups do not come from the seed.</summary>
    [GeneratedRegex("[-=][0-9a-f]{32}")]
    private static partial Regex BackupId();
}
