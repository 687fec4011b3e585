using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.AdministrationStatus;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>Tests the steps of a merge, and the invariants that must hold although messages are lost.</summary>
public sealed class MergeProcessTests
{
    private static readonly NodeName A = new("node-1"), B = new("node-2");
    private static readonly MergeId Id = new(7);
    private static readonly TimeSpan Limit = Seconds(30);
    private static readonly PlannedMerge Running = new(Id, new GroupId(1), new GroupId(2), 3, IsAsked: true, "asked");
    private static readonly PlannedMerge Abandoning = Running with { Phase = MergePhase.Abandoning, Problem = "late" };
    private static readonly PlannedMerge Abandoned = Abandoning with { Phase = MergePhase.Abandoned };
    private static readonly MergeProgress Nothing = new(new MergeId(6), HasTaken: true, default, default);
    private static readonly MergeProgress Taken = new(Id, HasTaken: true, default, default);
    private static readonly MergeProgress GivenUp = new(Id, HasTaken: false, default, default);
    private static readonly MergeView Fine = new(Nothing, Nothing, A, B, Seconds(1), null);

    [Fact]
    public void A_running_merge_is_ordered_until_the_target_reports_its_outcome()
    {
        Require(MergeAction.OrderFreeze, "asked", Running, Fine);
        Require(MergeAction.OrderFreeze, "asked", Running, Fine with { Source = null, Target = null });
        Require(MergeAction.OrderFreeze, "asked", Running, Fine with { Source = Nothing with { Frozen = Id } });
        Require(MergeAction.NoteTaken, "g2 has taken g1", Running, Fine with { Target = Taken });
        Require(MergeAction.NoteAbandoned, "given it up", Running, Fine with { Target = GivenUp });
        // Once the target has taken over the source's content, reported problems no longer stop the merge.
        Require(MergeAction.NoteTaken, "taken", Running, Fine with { Target = Taken, Trouble = "too large" });
        Require(MergeAction.NoteTaken, "taken", Running, Fine with { Target = Taken, SourceLeader = null, TargetLeader = null });
    }

    [Fact]
    public void A_merge_waits_for_leaders_and_is_given_up_if_it_is_too_slow_or_impossible()
    {
        Require(MergeAction.Wait, "g1 has no leader", Running, Fine with { SourceLeader = null });
        Require(MergeAction.Wait, "g2 has no leader", Running, Fine with { TargetLeader = null });
        Require(MergeAction.GiveUp, "more than 30 s", Running, Fine with { OrderedFor = Limit });
        Require(MergeAction.GiveUp, "more than 30 s", Running,
            Fine with { OrderedFor = Limit, TargetLeader = null });
        Require(MergeAction.GiveUp, "too large", Running, Fine with { Trouble = "too large" });
    }

    [Fact]
    public void The_source_resumes_only_after_the_target_has_abandoned_the_merge()
    {
        Require(MergeAction.OrderAbandon, "late", Abandoning, Fine);
        Require(MergeAction.Wait, "g2 has no leader to abandon the merge", Abandoning, Fine with { TargetLeader = null });
        Require(MergeAction.NoteTaken, "taken", Abandoning, Fine with { Target = Taken });
        Require(MergeAction.NoteAbandoned, "given it up", Abandoning, Fine with { Target = GivenUp });
        Require(MergeAction.OrderThaw, "late", Abandoned, Fine);
        Require(MergeAction.Wait, "g1 has no leader", Abandoned, Fine with { SourceLeader = null });
        Require(MergeAction.End, "late", Abandoned, Fine with { Source = GivenUp });
    }

    [Fact]
    public void A_merge_succeeds_and_the_source_is_retired()
    {
        var world = new MergeWorld(seed: 1, loss: 0);
        while (world.Ask() != Done) world.Step();
        for (int i = 0; i < 10; i++) world.Step();
        Assert.True(world.Target.HasTaken);
        Assert.True(world.IsSourceRetired);
        Assert.Equal([GroupId.Meta, new GroupId(2)], world.Registry.Groups.Keys);
        Assert.Empty(world.Registry.Merges);
        world.ChangeController();
        Assert.Equal([GroupId.Meta, new GroupId(2)], world.Registry.Groups.Keys);
        Assert.Equal(new GroupId(2), world.Registry.MergedInto(new GroupId(1)));
        Assert.Equal(2ul, world.Registry.NextMerge);
        Assert.Equal(new GroupId(3), world.Registry.TakeGroupId());
        Assert.Equal(Done, world.Ask());
    }

    /// <summary>
    /// Checks the main safety property of merges while messages are lost, duplicated and delayed, and controllers
    /// change.
    /// </summary>
    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(0.1)]
    [InlineData(0.4)]
    [InlineData(0.7)]
    public void A_source_is_never_both_taken_over_and_thawed_and_every_merge_ends(double loss)
    {
        int taken = 0, thawed = 0, failedWrites = 0;
        int seeds = Effort.Of(80, thorough: 200);
        for (int seed = 0; seed < seeds; seed++)
        {
            MergeWorld world = Trouble(seed, loss);
            if (world.Target.HasTaken) taken++;
            if (world.Source.IsThawed) thawed++;
            failedWrites += world.FailedWrites;
        }
        Assert.True(taken > seeds / 20 && thawed > seeds / 20, $"{taken} merges succeeded and {thawed} were given up");
        Assert.True(failedWrites > seeds / 4, $"only {failedWrites} writes of rows failed");
    }

    /// <summary>
    /// A merge ends by writing several rows. It is possible that only the first few are stored, because a change of
    /// more than a thousand rows is split into two writes.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_merge_whose_last_rows_are_written_in_part_is_ended_by_the_next_controller(int written)
    {
        var world = new MergeWorld(seed: 1, loss: 0);
        string end = Bytes.Text(MetaRows.DeleteMerge(new MergeId(1)).Key.Span);
        bool isCut = false;
        world.Cut = rows =>
        {
            if (isCut || !rows.Any(row => row.Value is null && Bytes.Text(row.Key.Span) == end)) return null;
            isCut = true;
            // The last four rows: put the target, mark the source as merged, delete the source, delete the merge.
            return rows.Count - 4 + written;
        };
        while (!isCut)
        {
            world.Step();
            world.Ask();
        }
        Assert.True(world.Target.HasTaken);
        Assert.False(world.IsSourceRetired);
        Assert.NotEmpty(world.Registry.Merges);
        world.ChangeController();
        for (int i = 0; i < 20; i++) world.Step();
        Assert.True(world.IsSourceRetired);
        Assert.Empty(world.Registry.Merges);
        Assert.Equal([GroupId.Meta, new GroupId(2)], world.Registry.Groups.Keys);
        Assert.Equal(new GroupId(2), world.Registry.MergedInto(new GroupId(1)));
        Assert.Empty(world.Registry.Groups[new GroupId(2)].Descriptor.Start);
        // A new controller reads the same state from the stored rows.
        world.ChangeController();
        Assert.Empty(world.Registry.Merges);
        Assert.Equal([GroupId.Meta, new GroupId(2)], world.Registry.Groups.Keys);
        Assert.Equal(Done, world.Ask());
    }

    /// <summary>Runs a merge to its end while messages are lost and controllers change.</summary>
    internal static MergeWorld Trouble(int seed, double loss, FaultPoints faults = default)
    {
        var random = new Random(seed);
        var world = new MergeWorld(seed, faults, loss) { WriteFailures = 0.2 };
        while (world.Registry.Merges.Count == 0)
        {
            world.Step();
            world.Ask();
        }
        MergeId merge = world.Registry.Merges.Keys.Single();
        int steps = 0;
        while (world.Registry.Merges.ContainsKey(merge))
        {
            Assert.True(++steps < 2000, "the merge never ends:\n" + string.Join("\n", world.Log.TakeLast(20)));
            if (random.Next(30) == 0) world.ChangeController();
            // A node can report a problem with the merge at any moment.
            if (random.Next(40) == 0 && world.Registry.Merges.TryGetValue(merge, out MergeEntry? entry))
                entry.Trouble = "somebody said so";
            world.Step();
        }
        // Messages that are still in flight do no harm.
        for (int i = 0; i < 50; i++) world.Step();
        Assert.True(world.Target.HasTaken || !world.Source.IsFrozen, "the source is frozen for ever");
        return world;
    }

    private static void Require(MergeAction action, string text, PlannedMerge merge, MergeView view)
    {
        MergeStep step = MergeProcess.Next(merge, view, Limit);
        Assert.Equal(action, step.Action);
        Assert.Contains(text, step.Text);
    }
}
