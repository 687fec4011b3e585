using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Data;

/// <summary>Tests overwriting a row through a leaf that was found earlier.</summary>
public sealed class LeafHintTests
{
    private const int Rows = 1_000;
    private static readonly byte[] Old = Bytes.Of("old");
    private static readonly byte[] New = Bytes.Of("new");
    private static readonly byte[] Key = KeyOf(MapNode.Capacity);

    private readonly OrderedMap _map = Filled();

    [Fact]
    public void Hints_stay_usable_while_rows_are_only_overwritten()
    {
        LeafHint first = HintOf(_map, KeyOf(0)), second = HintOf(_map, Key);
        Assert.True(_map.TryOverwrite(first, KeyOf(0), New, new RowMark(5)));
        Assert.True(_map.TryOverwrite(second, Key, New, new RowMark(6)));
        Assert.True(_map.TryGet(Key, out byte[]? value, out RowMark mark));
        Assert.Equal(("new", new RowMark(6)), (Bytes.Text(value), mark));
    }

    [Fact]
    public void Overwriting_removes_the_rows_deadline()
    {
        _map.Set(Key, Old, new RowMark(1, DeadlineMilliseconds: 9));
        Assert.True(_map.TryOverwrite(HintOf(_map, Key), Key, New, new RowMark(2)));
        Assert.Equal(0, _map.CountDeadlines());
    }

    [Fact]
    public void Overwriting_outdates_a_cursor()
    {
        OrderedMapCursor cursor = _map.Cursor();
        Assert.True(_map.TryOverwrite(HintOf(_map, Key), Key, New, default));
        Assert.Throws<InvalidOperationException>(() => cursor.SeekFirst());
    }

    [Fact]
    public void A_hint_is_refused_once_a_snapshot_shares_its_leaf()
    {
        LeafHint hint = HintOf(_map, Key);
        _map.Snapshot();
        RequireRefused(hint, New);
    }

    [Fact]
    public void A_hint_is_refused_once_its_leaf_was_merged_into_another()
    {
        LeafHint hint = HintOf(_map, Key);
        for (int row = 1; row < 2 * MapNode.Capacity; row++)
            if (row != MapNode.Capacity) _map.Remove(KeyOf(row));
        Assert.NotSame(hint.Leaf, HintOf(_map, Key).Leaf);
        RequireRefused(hint, New);
    }

    [Fact]
    public void A_hint_of_another_map_or_of_a_key_in_another_leaf_is_refused()
    {
        RequireRefused(HintOf(Filled(), Key), New);
        RequireRefused(HintOf(_map, KeyOf(0)), New);
        RequireRefused(default, New);
    }

    [Fact]
    public void A_new_size_or_a_deadline_is_refused_because_the_branches_record_them()
    {
        RequireRefused(HintOf(_map, Key), Bytes.Of("longer"));
        RequireRefused(HintOf(_map, Key), New, new RowMark(1, DeadlineMilliseconds: 9));
    }

    private void RequireRefused(LeafHint hint, byte[] value, RowMark mark = default)
    {
        Assert.False(_map.TryOverwrite(hint, Key, value, mark));
        Assert.True(_map.TryGet(Key, out byte[]? kept));
        Assert.Equal(Old, kept);
    }

    private static LeafHint HintOf(OrderedMap map, byte[] key) => map.HintTo(map.LeafOf(key));

    private static byte[] KeyOf(int row) => Bytes.Of($"{row:D4}");

    /// <summary>Ascending keys fill each leaf, so <see cref="Key"/> is the first key of the second leaf.</summary>
    private static OrderedMap Filled()
    {
        var map = new OrderedMap();
        for (int row = 0; row < Rows; row++) map.Set(KeyOf(row), Old);
        return map;
    }
}
