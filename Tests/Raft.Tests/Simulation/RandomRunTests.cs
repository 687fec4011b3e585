using Orleans.Raft.Testing;

namespace Orleans.Raft.Core.Tests;

[Trait("Raft", "Figure 3")]
public sealed class RandomRunTests
{
    /// <summary>
    /// The step between seeds in the first test below: every seed with <c>--thorough</c>, otherwise every third.
    /// </summary>
    private static readonly int Stride = Effort.Of(3, thorough: 1);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Safety_holds_and_the_cluster_recovers(int quarter)
    {
        int committed = 0, elections = 0, crashes = 0, reads = 0, leases = 0, snapshots = 0, transfers = 0, silences = 0;
        for (ulong seed = (ulong)quarter * 50; seed < ((ulong)quarter + 1) * 50; seed += (ulong)Stride)
        {
            RandomRun run = RunSeed(seed);
            committed += run.Committed;
            elections += run.Elections;
            crashes += run.Crashes;
            reads += run.Reads;
            leases += run.LeaseReads;
            snapshots += run.Snapshots;
            transfers += run.Transfers;
            silences += run.Silences;
        }

        string did =
            $"{committed} commits, {elections} elections, {crashes} crashes, {reads} reads, {leases} leases, "
            + $"{snapshots} snapshots, {transfers} transfers, {silences} times silent";
        Assert.True(committed > 5_000 / Stride && elections > 150 / Stride && crashes > 300 / Stride
            && reads > 500 / Stride && leases > 50 / Stride && snapshots > 300 / Stride && transfers > 100 / Stride
            && silences > 500 / Stride, did);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Raft", "§6")]
    public void Safety_holds_and_the_cluster_recovers_while_its_members_change(int quarter)
    {
        int committed = 0, elections = 0, changes = 0, joint = 0, undone = 0, reads = 0, leases = 0;
        for (ulong seed = (ulong)quarter * 30; seed < ((ulong)quarter + 1) * 30; seed++)
        {
            RandomRun run = RunSeed(seed, changesMembers: true);
            committed += run.Committed;
            elections += run.Elections;
            changes += run.Changes;
            joint += run.JointChanges;
            undone += run.Undone;
            reads += run.Reads;
            leases += run.LeaseReads;
        }

        string did = $"{committed} commits, {elections} elections, {changes} changes, {joint} of voters, "
            + $"{undone} undone, {reads} reads, {leases} leases";
        Assert.True(committed > 4_000 && elections > 80 && changes > 120 && joint > 30 && undone > 0
            && reads > 300 && leases > 20, did);
    }

    private static RandomRun RunSeed(ulong seed, bool changesMembers = false)
    {
        try
        {
            var run = new RandomRun(seed, changesMembers);
            run.Run();
            return run;
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"seed {seed} failed: {failure.Message}", failure);
        }
    }
}
