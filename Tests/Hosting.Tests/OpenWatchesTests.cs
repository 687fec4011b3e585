using Orleans.Raft.Common;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Hosting.Tests;

/// <summary>Callers open watches with <c>GetChanges</c>, and never call again.</summary>
public sealed class OpenWatchesTests
{
    private const int Megabyte = 1 << 20;

    private static readonly Change s_change = new(ChangeKind.Put, "k"u8.ToArray(), default, 1, new("t"u8.ToArray()));

    private readonly List<BusyWatch> _opened = [];
    private readonly OpenWatches _watches;
    private long _unreadBytes;

    public OpenWatchesTests() => _watches = new OpenWatches(Follow, CancellationToken.None);

    private IEnumerable<int> Closed =>
        _opened.Index().Where(one => one.Item.Closed.IsCancellationRequested).Select(one => one.Index);

    [Theory]
    [InlineData(Megabyte, OpenWatches.MaxKeptBytes / Megabyte)]
    [InlineData(200, OpenWatches.MaxKept)]
    public async Task The_oldest_watch_makes_room_and_its_caller_resumes_from_its_token(int unreadBytes, int limit)
    {
        _unreadBytes = unreadBytes;
        KvChangePage first = await OpenAsync();
        for (int i = 0; i < limit; i++) await OpenAsync();

        Assert.Equal([0], Closed);
        await _watches.GetChangesAsync(first.Next);
        Assert.Equal(first.Changes[^1].Token, _opened[limit + 1].From?.ToString());
    }

    [Fact]
    public async Task Watches_that_have_grown_are_closed_and_those_with_small_changes_stay()
    {
        _unreadBytes = 200;
        for (int i = 0; i < 100; i++) await OpenAsync();
        Assert.Empty(Closed);

        foreach (BusyWatch watch in _opened[50..53]) watch.UnreadBytes = OpenWatches.MaxKeptBytes / 2;
        await OpenAsync();

        Assert.Equal([50, 51], Closed);
    }

    private Task<KvChangePage> OpenAsync() => _watches.GetChangesAsync(new KvWatch([], []));

    private IAsyncEnumerable<Change> Follow(
        KeyRange range, WatchToken? from, Action<IUnreadChanges> created, CancellationToken closed)
    {
        _opened.Add(new BusyWatch(from, closed) { UnreadBytes = _unreadBytes });
        created(_opened[^1]);
        return AsyncEnumerable.Repeat(s_change, int.MaxValue);
    }

    /// <summary>A watch that always has another change.</summary>
    private sealed record BusyWatch(WatchToken? From, CancellationToken Closed) : IUnreadChanges
    {
        public long UnreadBytes { get; set; }
    }
}
