namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>Tests which names a slot may have.</summary>
public sealed class SlotNameTests
{
    [Fact]
    public void A_slot_name_with_a_trailing_newline_is_refused()
    {
        Assert.Equal("slot-1", SlotName.Parse("Slot-1"));
        Assert.Throws<ArgumentException>(() => SlotName.Parse("Slot-1\n"));
    }
}
