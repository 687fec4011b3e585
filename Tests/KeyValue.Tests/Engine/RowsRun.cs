using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>Makes random calls of <see cref="IRows"/>, and compares each result with that of a sorted list.</summary>
internal sealed class RowsRun(RowsUnderTest store, Random random) : IDisposable
{
    private const int Keys = 200;

    private readonly List<(IRowView View, Row[] Rows)> _views = [];
    private IRows _rows = store.Create();
    private List<Row> _model = [];

    // The numbers of the keys that the rows own.
    private int _start;
    private int _end = Keys;
    private RowSaving? _saving;
    private int _savingSteps;

    public async Task StepAsync()
    {
        switch (random.Next(200))
        {
            case < 90: Set(); break;
            case < 112: Remove(); break;
            case < 115: await RemoveRangeAsync(); break;
            case < 145: await GetAsync(); break;
            case < 160: Scan(_rows.Cursor, _model); break;
            case < 172: await FindDueAsync(); break;
            case < 188: await GoOnSavingAsync(); break;
            case < 191: _views.Add((_rows.View(), [.. _model])); break;
            case < 194: CheckView(); break;
            case < 196: await CutAsync(); break;
            case < 199: Join(); break;
            default: CheckMiddle(); break;
        }
        Assert.True(_rows.Count <= _model.Count, "a row that is gone has returned");
        Assert.Equal((_model.Count, _model.Sum(row => row.Bytes), _model.Count(row => row.Deadline != 0)),
            ((int)_rows.Count, (int)_rows.KeyValueBytes, (int)_rows.CountDeadlines()));
    }

    public void Dispose()
    {
        EndSaving();
        _rows.Dispose();
        _views.ForEach(view => view.View.Dispose());
    }

    // Keys of different lengths, some of which begin with others, and with the lowest and the highest byte.
    private static byte[] KeyOf(int number) => number % 4 == 0
        ? [(byte)(number / 4 * 5)]
        : [(byte)(number / 4 * 5), .. Enumerable.Repeat((byte)(number % 4 == 1 ? 0 : 255), number % 4)];

    private static int Order(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => one.SequenceCompareTo(other);

    private ColumnFamily AnyFamily() => (ColumnFamily)Math.Max(0, random.Next(-3, 3));

    private Row AnyRow(int start, int end)
    {
        int large = store.Access?.Engine.LargeValueBytes ?? 8;
        byte[] value = new byte[random.Next(20) switch
        {
            0 => random.Next(600),
            < 6 => large + random.Next(-1, 3),
            _ => random.Next(4),
        }];
        random.NextBytes(value);
        return new Row(AnyFamily(), KeyOf(random.Next(start, end)), value,
            new RowHeader((ulong)random.Next(1000), random.Next(3) == 0 ? random.Next(1, 5000) : 0));
    }

    private Row? Take(ColumnFamily family, byte[] key)
    {
        Row? found = _model.Find(row => row.Family == family && Order(row.Key, key) == 0);
        if (found is not null) _model.Remove(found);
        return found;
    }

    private void Set()
    {
        Row row = AnyRow(_start, _end);
        if (Take(row.Family, row.Key) is null && random.Next(2) == 0)
            _rows.Add(row.Family, row.Key, row.Value, row.Header);
        else _rows.Set(row.Family, row.Key, row.Value, row.Header);
        _model.Add(row);
    }

    private void Remove()
    {
        Row row = AnyRow(_start, _end);
        (bool exists, bool isRemoved) = (Take(row.Family, row.Key) is not null, _rows.Remove(row.Family, row.Key));
        Assert.True(exists == isRemoved, exists ? "a row is lost" : "a row that is gone has returned");
    }

    /// <summary>As in an entry, single rows may change between the fetch and the removal.</summary>
    private async Task RemoveRangeAsync()
    {
        ColumnFamily family = AnyFamily();
        int first = random.Next(Keys), end = first + random.Next(1, 60), most = random.Next(2) * random.Next(20);
        KeyRange range = random.Next(15) == 0
            ? KeyRange.All
            : new KeyRange(first < 10 ? [] : KeyOf(first), end >= Keys ? [] : KeyOf(end));
        bool IsInRange(Row row) => row.Family == family && range.Contains(row.Key);

        int fetched = 0;
        if (random.Next(3) > 0 && _rows.OnDisk?.BeginFetch() is { } fetch)
        {
            fetched = _model.Count(IsInRange);
            fetch.AddRemoval(family, range, most);
            await fetch.Start()!;
            for (int i = random.Next(12); i > 0; i--) (random.Next(2) == 0 ? (Action)Set : Remove)();
        }
        Row[] expected = [.. Sorted(_model.FindAll(IsInRange), family)];
        List<byte[]> listed = [];
        Assert.Equal(_model.RemoveAll(IsInRange), _rows.RemoveRange(family, range, most, listed));
        listed.Sort((one, other) => Order(one, other));
        Assert.Equal(Math.Max(fetched, expected.Length) <= most ? expected.Select(row => row.Key) : [], listed);
        Assert.Equal(_model.Count(row => row.Family == family), _rows.CountOf(family));
    }

    private async Task GetAsync()
    {
        Row asked = AnyRow(0, Keys);
        if (random.Next(2) == 0 && _rows.OnDisk?.BeginFetch() is { } fetch)
        {
            fetch.AddKey(asked.Family, asked.Key, needsValue: random.Next(2) == 0);
            // Runs of neighbours are fetched by a cursor.
            for (int key = random.Next(8) == 0 ? 0 : Keys; key < Keys; key += 1 + (random.Next(4) / 3))
                fetch.AddKey(key % 50 == 0 ? AnyFamily() : asked.Family, KeyOf(key), needsValue: key % 3 == 0);
            fetch.AddScan(asked.Family, asked.Key, AnyRow(0, Keys).Key, random.Next(2) == 0, 5, 100);
            await (fetch.Start() ?? Task.CompletedTask);
        }
        Row? expected = _model.Find(row => row.Family == asked.Family && Order(row.Key, asked.Key) == 0);
        RowSummary? summary = _rows.FindSummary(asked.Family, asked.Key);
        Assert.True(summary is null || expected is not null, "a row that is gone has returned");
        Assert.Equal(expected is null ? null : new RowSummary(expected.Header, expected.Value.Length), summary);
        // A cached value would hide a wrong summary from the next steps.
        if (random.Next(2) == 0) return;
        bool found = _rows.TryGet(asked.Family, asked.Key, out ReadOnlySpan<byte> value, out RowHeader header);
        Assert.True(found == expected is not null, found ? "a row that is gone has returned" : "a row is lost");
        Assert.Equal(expected?.Value ?? [], value.ToArray());
        Assert.Equal(expected?.Header ?? default, header);
    }

    private void Scan(Func<ColumnFamily, IRowCursor> open, IEnumerable<Row> model)
    {
        ColumnFamily family = AnyFamily();
        byte[] key = random.Next(3) == 0 ? [] : KeyOf(random.Next(Keys));
        bool isForward = random.Next(2) == 0;
        Row[] sorted = [.. Sorted(model, family)];
        IEnumerable<Row> expected = isForward
            ? sorted.Where(row => Order(row.Key, key) >= 0)
            : sorted.Where(row => key.Length == 0 || Order(row.Key, key) < 0).Reverse();

        List<Row> rows = [];
        using IRowCursor cursor = open(family);
        for (bool found = isForward ? cursor.SeekAtOrAfter(key) : cursor.SeekBefore(key); found;
            found = isForward ? cursor.MoveNext() : cursor.MovePrevious())
            rows.Add(new Row(family, cursor.Key.ToArray(), cursor.Value.ToArray(), cursor.Header));
        Assert.True(rows.Count <= expected.Count(), "a row that is gone has returned");
        Assert.Equal(expected.Select(row => row.Text), rows.Select(row => row.Text));
    }

    private static IEnumerable<Row> Sorted(IEnumerable<Row> rows, ColumnFamily family) => rows
        .Where(row => row.Family == family).OrderBy(row => Convert.ToHexString(row.Key), StringComparer.Ordinal);

    private async Task FindDueAsync()
    {
        ColumnFamily family = AnyFamily();
        int time = random.Next(2) == 0 ? random.Next(500) : random.Next(6000), most = random.Next(1, 30);
        Row[] mortal = [.. Sorted(_model, family).Where(row => row.Deadline != 0)];
        Assert.All(mortal, row => Assert.InRange(_rows.EarliestDeadline(family), 0, row.Deadline));
        // The result of a worker may be used after any other calls.
        if (random.Next(3) == 0 && _rows.OnDisk is { } disk)
        {
            await disk.PrepareDueAsync(family, time, most);
            if (random.Next(2) == 0) return;
        }
        List<byte[]> found = [];
        _rows.FindDue(family, time, most, found);
        Assert.True(found.TrueForAll(key => mortal.Any(row => Order(row.Key, key) == 0)),
            "a row that is gone has returned");
        Assert.Equal(mortal.Where(row => row.Deadline <= time).Take(most).Select(row => row.Key), found);
        // Otherwise a leader would look again at every tick.
        if (found.Count == 0) Assert.True(_rows.EarliestDeadline(family) > time);
    }

    /// <summary>Other calls come between the steps of a checkpoint. Some checkpoints fail.</summary>
    private async Task GoOnSavingAsync()
    {
        // The first checkpoints are those of the previous release, which stores no summaries.
        if (++_savingSteps == 40) store.Level = FeatureLevel.Highest;
        if (_saving is null) _saving = store.BeginSaving(_rows);
        else if (_saving.Result is null && random.Next(5) > 0) await RowsUnderTest.WriteAsync(_saving);
        else EndSaving();
    }

    private void EndSaving()
    {
        if (_saving is not null) ((DiskRows)_rows).EndSaving(_saving);
        _saving = null;
    }

    private void CheckView()
    {
        if (_views.Count == 0) return;
        int index = random.Next(_views.Count);
        (IRowView view, Row[] rows) = _views[index];
        _views.RemoveAt(index);
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
            Assert.Equal(rows.Count(row => row.Family == family), view.CountOf(family));
        Scan(view.Cursor, rows);
        using IRows fork = view.Fork();
        view.Dispose();
        Scan(fork.Cursor, rows);
    }

    /// <summary>Goes on with either part.</summary>
    private async Task CutAsync()
    {
        if (_end - _start < 2) return;
        int number = random.Next(_start + 1, _end);
        byte[] key = KeyOf(number);
        if (random.Next(2) == 0 && _rows.OnDisk?.BeginFetch() is { } fetch)
        {
            fetch.AddCut(key);
            await fetch.Start()!;
            if (random.Next(2) == 0) Set();
        }
        IRowView view = _rows.CutFrom(key);
        List<Row> upper = _model.FindAll(row => Order(row.Key, key) >= 0);
        _views.Add((view, [.. upper]));
        if (random.Next(3) > 0)
        {
            (_model, _end) = ([.. _model.Except(upper)], number);
            return;
        }
        EndSaving();
        _rows.Dispose();
        (_rows, _model, _start) = (view.Fork(), upper, number);
    }

    private void Join()
    {
        bool isAbove = _start == 0 || (_end < Keys && random.Next(2) == 0);
        (int start, int end) = isAbove ? (_end, Keys) : (0, _start);
        if (start == end) return;
        using var other = new MemoryRows();
        int shift = random.Next(100);
        for (int i = random.Next(30); i > 0; i--)
        {
            Row row = AnyRow(start, end);
            other.Set(row.Family, row.Key, row.Value, row.Header);
            Take(row.Family, row.Key);
            _model.Add(row.Deadline == 0 ? row : row with { Header = new(row.Header.Version, row.Deadline + shift) });
        }
        _rows.Join(other, isAbove, shift);
        (_start, _end) = (Math.Min(_start, start), Math.Max(_end, end));
    }

    private void CheckMiddle()
    {
        // A row too many would show only as a wrong middle.
        using (IRowView view = _rows.View())
        using (var walk = new RowWalk(view))
        {
            int rows = 0;
            for (bool found = walk.Seek([]); found; found = walk.MoveNext()) rows++;
            Assert.True(rows <= _model.Count, "a row that is gone has returned");
        }
        long Distance(byte[] key) =>
            Math.Abs(_model.Where(row => Order(row.Key, key) < 0).Sum(row => row.Bytes) - (_rows.KeyValueBytes / 2));

        byte[][] dividing = [.. _model.Select(row => row.Key).Where(key => _model.Any(row => Order(row.Key, key) < 0))];
        byte[]? middle = _rows.MiddleKey();
        Assert.Equal(dividing.Length == 0 ? null : dividing.Min(Distance),
            middle is null ? null : (long?)Distance(middle));
    }

    private sealed record Row(ColumnFamily Family, byte[] Key, byte[] Value, RowHeader Header)
    {
        public int Bytes => Key.Length + Value.Length;

        public long Deadline => Header.DeadlineMilliseconds;

        public string Text => $"{Convert.ToHexString(Key)} {Convert.ToHexString(Value)} {Header}";
    }
}
