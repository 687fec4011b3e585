using Orleans.Raft.KeyValue.RocksDb;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>The plans for collecting blob files, on a model of those files.</summary>
public sealed class BlobPlannerTests
{
    private const long ValueBytes = 256 << 10, Plenty = 1L << 40;
    private const int Keys = 4000;

    private readonly BlobPlanner _planner = new();

    // The keys of all stored values, from the oldest to the newest, and the place of each key's latest value.
    private readonly List<int> _values = [];
    private readonly Dictionary<int, int> _places = [];
    private int _collected;
    private long _knownGarbage;

    private int StoredValues => _values.Count - _collected;

    /// <summary>This is the worst case, in which only the collector's own rounds notice any garbage.</summary>
    [Theory]
    [InlineData(Keys, 2.0)]
    [InlineData(Keys / 20, 3.5)]
    public void Overwrites_keep_the_files_below_twice_the_data_and_are_seldom_copied(int hotKeys, double maxWrites)
    {
        const int Puts = 10 * Keys;
        var random = new Random(hotKeys);
        Fill();
        Assert.Equal(Keys, _values.Count);
        for (int put = 0; put < Puts; put++)
        {
            PutAndCollect(random.Next(hotKeys));
            Assert.InRange(StoredValues, Keys, 1.6 * Keys);
        }
        Assert.InRange(_values.Count - Keys, Puts, maxWrites * Puts);
    }

    [Theory]
    [InlineData(Plenty, 0.7)]
    [InlineData(1L << 30, 0.7)]
    [InlineData(1L << 20, 1.0)]
    public void The_space_of_deleted_values_returns_if_the_copies_of_the_others_fit(long freeBytes, double keptShare)
    {
        Fill();
        foreach (int key in Enumerable.Range(0, Keys).Where(key => key % 10 < 3)) _places.Remove(key);
        _knownGarbage = StoredValues - _places.Count;
        Collect(freeBytes);
        Assert.InRange(StoredValues, keptShare * Keys, 1.1 * keptShare * Keys);
    }

    [Fact]
    public void A_short_disk_finds_unnoticed_garbage_unless_a_cursor_would_keep_the_collected_files()
    {
        const long Short = 1L << 30;
        Fill();
        for (int key = 0; key < Keys; key += 3) Append(key);
        Assert.Null(_planner.Plan(Measure(Plenty)));
        Assert.Null(_planner.Plan(Measure(Short) with { HeldBytes = 1 }));
        Collect(Short);
        Assert.InRange(StoredValues, Keys, 1.1 * Keys);
    }

    [Fact]
    public void The_round_after_a_failure_is_smaller()
    {
        var space = new BlobSpace(SortedBytes: 0, BlobBytes: 1L << 30, GarbageBytes: 1L << 29, Plenty);
        long first = _planner.Plan(space)!.Value;
        _planner.NoteFailure();
        Assert.InRange(_planner.Plan(space)!.Value, 1, first / 2);
    }

    /// <summary>Ends with a round, so that the planner knows all values to be live.</summary>
    private void Fill()
    {
        for (int key = 0; key < Keys; key++) PutAndCollect(key);
        _planner.NoteRound(Measure(Plenty), Measure(Plenty), roundBytes: 0);
        Collect(Plenty);
    }

    private void PutAndCollect(int key)
    {
        Append(key);
        Collect(Plenty);
    }

    private void Append(int key)
    {
        _places[key] = _values.Count;
        _values.Add(key);
    }

    private void Collect(long freeBytes)
    {
        while (_planner.Plan(Measure(freeBytes)) is { } roundBytes)
        {
            BlobSpace before = Measure(freeBytes);
            for (long end = _collected + (roundBytes / ValueBytes); _collected < end; _collected++)
                if (_places.GetValueOrDefault(_values[_collected], -1) == _collected) Append(_values[_collected]);
            _knownGarbage = StoredValues - _places.Count;
            _planner.NoteRound(before, Measure(freeBytes), roundBytes);
        }
    }

    private BlobSpace Measure(long freeBytes) =>
        new(SortedBytes: 60L * Keys, StoredValues * ValueBytes, _knownGarbage * ValueBytes, freeBytes);
}
