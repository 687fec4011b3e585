using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests when silo <c>a</c>, one of the five silos <c>a</c> to <c>e</c>, counts as cut off.</summary>
public sealed class OutageTests
{
    /// <param name="voters">Those of a group whose replica on <c>a</c> knows a leader, as it does while it is
    /// idle.</param>
    [Theory]
    [InlineData("cde", "acd", true)]
    [InlineData("cde", "abcde", true)]
    [InlineData("cde", "abc", false)]
    [InlineData("de", "ade", false)]
    [InlineData("bcde", "a", true)]
    public void A_silo_in_a_minority_is_cut_off_unless_one_of_its_groups_has_a_majority(
        string unheard, string voters, bool isCutOff)
    {
        var group = new GroupDescriptor(new GroupId(1), [], [], 1, 1,
            [.. voters.Select(silo => new ReplicaPlacement(new ReplicaId(silo), NameOf(silo)))]);
        Assert.Equal(isCutOff, Outage.Find(last: null, all: 5, Contacts(overdue: unheard), [group]) is not null);
    }

    [Fact]
    public void An_outage_continues_although_a_stall_has_lengthened_the_time_limits()
    {
        Outage? outage = Find(last: null, Contacts(overdue: "bcde"));

        Assert.NotNull(outage);
        Assert.Same(outage, Find(outage, Contacts(overdue: "")));
        Assert.Same(outage, Find(outage, Contacts(overdue: "", heardAgain: "b")));
    }

    [Fact]
    public void An_outage_ends_when_enough_nodes_are_heard_again()
    {
        Outage? outage = Find(last: null, Contacts(overdue: "bcde"));

        Assert.NotNull(outage);
        Assert.Null(Find(outage, Contacts(overdue: "de", heardAgain: "bc")));
    }

    [Fact]
    public void A_second_outage_is_a_new_one_although_nobody_has_seen_the_first_one_end()
    {
        Outage? first = Find(last: null, Contacts(overdue: "bcde"));
        Outage? second = Find(first, Contacts(overdue: "bcde", heardAgain: "bcde"));

        Assert.NotNull(second);
        Assert.NotSame(first, second);
    }

    private static Outage? Find(Outage? last, LastContact[] others) => Outage.Find(last, all: 5, others, led: []);

    private static LastContact[] Contacts(string overdue, string heardAgain = "") => [.. "bcde".Select(silo =>
        new LastContact(NameOf(silo), new(heardAgain.Contains(silo) ? 2 : 1), overdue.Contains(silo)))];

    private static NodeName NameOf(char silo) => new($"{silo}");
}
