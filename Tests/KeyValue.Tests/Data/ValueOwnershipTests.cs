using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Data;

public sealed class ValueOwnershipTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_value_that_is_appended_after_a_cut_does_not_get_the_ownership_of_the_one_that_left(bool isLent)
    {
        var ownership = new ValueOwnership();
        ownership.Insert(0);
        ownership.Insert(1);
        ownership.CutFrom(1);
        ownership.Append(default, at: 1);
        Assert.Equal((true, false), (ownership.MayOverwrite(0, isLent), ownership.MayOverwrite(1, isLent)));
    }
}
