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
        for (int key = 0; key < Keys; key++) PutAndCollect(key);
        for (int put = 0; put < Puts; put++)
        {
            PutAndCollect(random.Next(hotKeys));
            Assert.InRange(StoredValues, Keys, 1.8 * Keys);
        }
        Assert.InRange(_values.Count - Keys, Puts, maxWrites * Puts);
    }

    [Theory]
    [InlineData(true, Plenty, 0.7)]
    [InlineData(false, 1L << 30, 0.7)]
    [InlineData(false, Plenty, 1.0)]
    [InlineData(true, 1L << 20, 1.0)]
    public void The_space_of_deleted_values_returns_if_it_is_wanted_and_the_copies_fit(
        bool isQuiet, long freeBytes, double keptShare)
    {
        for (int key = 0; key < Keys; key++) PutAndCollect(key);
        foreach (int key in Enumerable.Range(0, Keys).Where(key => key % 10 < 3)) _places.Remove(key);
        _knownGarbage = StoredValues - _places.Count;
        _planner.NoteDeletions();
        Collect(isQuiet, freeBytes);
        Assert.InRange(StoredValues, keptShare * Keys, 1.1 * keptShare * Keys);
    }

    private void PutAndCollect(int key)
    {
        Append(key);
        Collect(isQuiet: false, Plenty);
    }

    private void Append(int key)
    {
        _places[key] = _values.Count;
        _values.Add(key);
    }

    private void Collect(bool isQuiet, long freeBytes)
    {
        while (_planner.Plan(Measure(freeBytes), isQuiet) is { } roundBytes)
        {
            for (long end = _collected + (roundBytes / ValueBytes); _collected < end; _collected++)
                if (_places.GetValueOrDefault(_values[_collected], -1) == _collected) Append(_values[_collected]);
            _knownGarbage = StoredValues - _places.Count;
            _planner.NoteRound(Measure(freeBytes));
        }
    }

    private BlobSpace Measure(long freeBytes) =>
        new(SortedBytes: 60L * Keys, StoredValues * ValueBytes, _knownGarbage * ValueBytes, freeBytes);
}
