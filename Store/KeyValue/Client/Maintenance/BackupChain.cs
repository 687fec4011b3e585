using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A part of the key space, up to the next section, and what a backup says of the earlier rows in it.
/// </summary>
/// <param name="PassedMilliseconds">
/// The earlier rows stay, with so much less time to live. If null they are gone, and the backup holds all rows.
/// </param>
internal sealed record BackupSection(ReadOnlyMemory<byte> Start, long? PassedMilliseconds);

/// <summary>One backup of a chain.</summary>
/// <param name="Pages">Its own rows and deletions; see <see cref="IBackup.ReadPagesAsync"/>.</param>
/// <param name="Sections">In key order. The first begins with the empty key.</param>
internal sealed record BackupLink(IAsyncEnumerable<ArraySegment<BackupRow>> Pages,
    IReadOnlyList<BackupSection> Sections);

/// <summary>Combines a full backup and the later backups of changes, with one page of each in memory.</summary>
internal static class BackupChain
{
    private const int PageRows = 256;
    private const int PageBytes = 256 << 10;

    /// <summary>The rows as of the last backup; see <see cref="IBackup.ReadPagesAsync"/>.</summary>
    /// <param name="links">The full backup comes first.</param>
    public static IAsyncEnumerable<ArraySegment<BackupRow>> MergeAsync(IReadOnlyList<BackupLink> links) =>
        MergeAsync(links, keepsDeletions: false);

    /// <summary>One backup of changes with the same effect as several that follow each other.</summary>
    internal static BackupLink Combine(IReadOnlyList<BackupLink> links)
    {
        Place[] places = [.. links.Select(link => new Place(link, 0))];
        List<BackupSection> sections = [];
        for (ReadOnlyMemory<byte>? start = ReadOnlyMemory<byte>.Empty; start is { } key; start = Enter(places, key.Span))
        {
            long? passed = places.Aggregate((long?)0, (sum, place) => sum + place.FindSection(key.Span).Section.PassedMilliseconds);
            if (sections is not [.., var last] || last.PassedMilliseconds != passed) sections.Add(new BackupSection(key, passed));
        }
        return new BackupLink(MergeAsync(links, keepsDeletions: true), sections);
    }

    private static async IAsyncEnumerable<ArraySegment<BackupRow>> MergeAsync(IReadOnlyList<BackupLink> links, bool keepsDeletions)
    {
        Place[] places = [.. links.Select((link, number) => new Place(link, number))];
        try
        {
            var next = new PriorityQueue<Place, Place>(Comparer<Place>.Create(Place.Compare));
            foreach (Place place in places)
                if (await place.MoveAsync()) next.Enqueue(place, place);
            var page = new BackupRow[PageRows];
            (int count, int bytes) = (0, 0);
            (BackupRow last, ReadOnlyMemory<byte>? border) = (default, ReadOnlyMemory<byte>.Empty);
            for (Place? place = Take(next); place is not null;)
            {
                BackupRow row = place.Row;
                if (border?.Span.SequenceCompareTo(row.Key.Span) <= 0) border = Enter(places, row.Key.Span);
                // Of rows with the same key, that of the latest backup comes first.
                if (row.CompareKeys(last) != 0 && (keepsDeletions || !row.IsDeletion) && place.PassedMilliseconds is { } passed)
                {
                    // Most rows come from one backup, and need no turn in the queue. Only a run's first row can be in others too.
                    ReadOnlyMemory<byte>? until = next.Count == 0 ? border : Lower(next.Peek().Row.Key, border);
                    count += place.CopyRun(page.AsSpan(count), until, passed, ref bytes);
                }
                last = row;
                place = await place.MoveAsync() ? next.EnqueueDequeue(place, place) : Take(next);
                if (count == 0 || (count < PageRows && bytes < PageBytes && place is not null)) continue;
                yield return new ArraySegment<BackupRow>(page, 0, count);
                Array.Clear(page);
                (count, bytes) = (0, 0);
            }
        }
        finally
        {
            foreach (Place place in places) await place.DisposeAsync();
        }
    }

    private static Place? Take(PriorityQueue<Place, Place> places) => places.Count > 0 ? places.Dequeue() : null;

    private static ReadOnlyMemory<byte> Lower(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? other) =>
        other?.Span.SequenceCompareTo(key.Span) < 0 ? other.Value : key;

    /// <summary>Works out what the later backups say of each backup's rows at a key.</summary>
    /// <returns>The key from which that may be different; null if there is none.</returns>
    private static ReadOnlyMemory<byte>? Enter(Place[] places, ReadOnlySpan<byte> key)
    {
        ReadOnlyMemory<byte>? border = null;
        long? passed = 0;
        for (int i = places.Length - 1; i >= 0; i--)
        {
            (BackupSection section, BackupSection? following) = places[i].FindSection(key);
            places[i].PassedMilliseconds = passed;
            passed += section.PassedMilliseconds;
            if (following is not null && !(border?.Span.SequenceCompareTo(following.Start.Span) < 0))
                border = following.Start;
        }
        return border;
    }

    /// <summary>How far one backup has been read.</summary>
    private sealed class Place(BackupLink link, int number) : IAsyncDisposable
    {
        private readonly int _number = number;
        private IAsyncEnumerator<ArraySegment<BackupRow>>? _pages;
        private ArraySegment<BackupRow> _page;
        private int _row;
        private int _section;

        public ref readonly BackupRow Row => ref _page.AsSpan()[_row];

        /// <summary>The time from this backup to the last one; null if a later one has replaced the section.</summary>
        public long? PassedMilliseconds { get; set; }

        public static int Compare(Place one, Place other) =>
            one.Row.CompareKeys(other.Row) is var order and not 0 ? order : other._number - one._number;

        /// <summary>Copies this row and those of its page that follow, up to a key or a deletion. It stays on the last one.</summary>
        /// <returns>How many rows it has copied.</returns>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)] // A new silo runs this for every row, before tiered JIT would optimise it.
        public int CopyRun(Span<BackupRow> target, ReadOnlyMemory<byte>? until, long passedMilliseconds, ref int bytes)
        {
            ReadOnlySpan<BackupRow> rows = _page.AsSpan(_row, Math.Min(_page.Count - _row, target.Length));
            ReadOnlySpan<byte> end = until.GetValueOrDefault().Span;
            int count = 0;
            do
            {
                target[count] = BackupRows.Age(rows[count], passedMilliseconds);
                bytes += rows[count++].MostBytes;
            }
            while (count < rows.Length && bytes < PageBytes && !rows[count].IsDeletion
                && (until is null || rows[count].Key.Span.SequenceCompareTo(end) < 0));
            _row += count - 1;
            return count;
        }

        public ValueTask<bool> MoveAsync() => ++_row < _page.Count ? new(true) : TurnPageAsync();

        /// <param name="key">Must not be lower than in the last call.</param>
        public (BackupSection Section, BackupSection? Following) FindSection(ReadOnlySpan<byte> key)
        {
            IReadOnlyList<BackupSection> all = link.Sections;
            while (_section + 1 < all.Count && all[_section + 1].Start.Span.SequenceCompareTo(key) <= 0) _section++;
            return (all[_section], _section + 1 < all.Count ? all[_section + 1] : null);
        }

        public ValueTask DisposeAsync() => _pages?.DisposeAsync() ?? default;

        private async ValueTask<bool> TurnPageAsync()
        {
            if (!await (_pages ??= link.Pages.GetAsyncEnumerator()).MoveNextAsync()) return false;
            (_page, _row) = (_pages.Current, 0);
            return true;
        }
    }
}
