using Orleans.Raft.Node;
using Xunit;

namespace Orleans.Raft.KeyValue.Tests.Data;

/// <summary>Tests snapshots that are only lent. All values have one size, so that they can be overwritten.</summary>
public sealed class MapLoanTests
{
    private const int Rows = 1_000;

    [Fact]
    public void After_a_loan_rows_are_overwritten_in_place_even_in_a_leaf_that_was_copied_meanwhile()
    {
        OrderedMap map = Filled();
        byte[] neighbour = ArrayOf(map, row: 1), distant = ArrayOf(map, row: 500);
        map.Lend();
        Set(map, row: 0, value: 1);
        map.EndLoan();
        Set(map, row: 1, value: 2);
        Set(map, row: 500, value: 3);
        Assert.Equal((2, 3), (BitConverter.ToInt32(neighbour), BitConverter.ToInt32(distant)));
    }

    [Fact]
    public void During_a_loan_a_row_is_copied_once_and_then_overwritten_in_place()
    {
        OrderedMap map = Filled();
        byte[] lent = ArrayOf(map, row: 0);
        map.Lend();
        Set(map, row: 0, value: 1);
        byte[] copy = ArrayOf(map, row: 0);
        Set(map, row: 0, value: 2);
        map.Lend();
        Set(map, row: 0, value: 3);
        Assert.Equal((0, 2), (BitConverter.ToInt32(lent), BitConverter.ToInt32(copy)));
    }

    [Fact]
    public void Writes_to_both_halves_of_a_cut_leave_a_loan_unchanged()
    {
        OrderedMap map = Filled();
        OrderedMapSnapshot lent = map.Lend();
        for (int row = 0; row < Rows; row += 10) Set(map, row, value: 1);
        OrderedMap right = map.CutFrom(KeyOf(Rows / 2));
        for (int row = 0; row < Rows; row++) Set(row < Rows / 2 ? map : right, row, value: 2);
        Assert.Equal(new int[Rows], Content(lent.Cursor()).Select(row => row.Value));
    }

    [Fact]
    public void A_join_leaves_a_loan_of_the_other_map_unchanged()
    {
        OrderedMap map = new(), other = Filled();
        OrderedMapSnapshot lent = other.Lend();
        Set(other, row: 0, value: 1);
        map.Join(other, isAbove: true);
        Set(map, row: 1, value: 2);
        Assert.All(Content(lent.Cursor()), row => Assert.Equal(0, row.Value));
    }

    [Theory]
    [InlineData(1, 30)]
    [InlineData(2, 300)]
    [InlineData(3, 6_000)]
    public void Kept_and_lent_snapshots_stay_as_they_were_in_any_order_of_loans(int seed, int rows)
    {
        var random = new Random(seed);
        var map = new OrderedMap();
        var model = new SortedDictionary<int, int>();
        List<View> kept = [], lent = [];
        for (int round = 1; round <= 400; round++)
        {
            int choice = random.Next(20);
            if (choice == 0) kept.Add(new View(map.Snapshot(), [.. model], round));
            else if (choice == 1) CutAndJoin(map, KeyOf(random.Next(rows)));
            else if (choice < 8) lent.Add(new View(map.Lend(), [.. model], round));
            else if (lent.Count > 0) EndLoan(random.Next(lent.Count));
            // The map grows for a while, then shrinks, so that leaves are split and merged.
            int removals = round / 50 % 2 == 0 ? 1 : 9;
            for (int write = random.Next(1 + (rows / 5)); write > 0; write--)
            {
                int row = random.Next(rows);
                if (random.Next(10) < removals) Assert.Equal(model.Remove(row), map.Remove(KeyOf(row)));
                else Set(map, row, model[row] = random.Next());
            }
        }
        Assert.Equal([.. model], Content(map.Cursor()));
        Assert.NotEmpty(kept);
        Assert.All(kept.Concat(lent), view => view.RequireUnchanged(seed));

        void EndLoan(int at)
        {
            lent[at].RequireUnchanged(seed);
            lent.RemoveAt(at);
            map.EndLoan();
        }
    }

    private static void CutAndJoin(OrderedMap map, byte[] key) => map.Join(map.CutFrom(key), isAbove: true);

    private static void Set(OrderedMap map, int row, int value) => map.Set(KeyOf(row), BitConverter.GetBytes(value));

    private static byte[] KeyOf(int row) => [(byte)(row >> 8), (byte)row];

    private static byte[] ArrayOf(OrderedMap map, int row)
    {
        Assert.True(map.TryGet(KeyOf(row), out byte[]? value));
        return value;
    }

    private static OrderedMap Filled()
    {
        var map = new OrderedMap();
        for (int row = 0; row < Rows; row++) Set(map, row, value: 0);
        return map;
    }

    private static List<KeyValuePair<int, int>> Content(OrderedMapCursor cursor)
    {
        List<KeyValuePair<int, int>> rows = [];
        for (bool found = cursor.SeekFirst(); found; found = cursor.MoveNext())
            rows.Add(new((cursor.Key[0] << 8) | cursor.Key[1], BitConverter.ToInt32(cursor.Value)));
        return rows;
    }

    private sealed record View(OrderedMapSnapshot Snapshot, KeyValuePair<int, int>[] Rows, int Round)
    {
        public void RequireUnchanged(int seed) => Assert.True(Content(Snapshot.Cursor()).SequenceEqual(Rows),
            $"Seed {seed}: the snapshot of round {Round} has changed.");
    }
}
