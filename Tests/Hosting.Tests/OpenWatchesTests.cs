using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Hosting.Tests;

/// <summary>Callers open watches with <c>GetChanges</c>, and never call again.</summary>
public sealed class OpenWatchesTests
{
    [Theory]
    [InlineData(true, OpenWatches.MaxKeptWithChanges)]
    [InlineData(false, OpenWatches.MaxKept)]
    public async Task The_oldest_watch_makes_room_and_its_caller_resumes_from_its_token(bool isBusy, int limit)
    {
        IKeyValueStore store = DispatchProxy.Create<IKeyValueStore, CountingStore>();
        var counts = (CountingStore)store;
        counts.IsBusy = isBusy;
        var watches = new OpenWatches(store, CancellationToken.None);
        List<KvChangePage> pages = [];
        for (int i = 0; i <= limit; i++) pages.Add(await watches.GetChangesAsync(new KvWatch([], [])));

        Assert.Equal([0], counts.Watches.Index().Where(one => one.Item.Closed.IsCancellationRequested)
            .Select(one => one.Index));
        await watches.GetChangesAsync(pages[0].Next);
        Assert.Equal(pages[0].Changes[^1].Token, counts.Watches[limit + 1].From?.ToString());
    }

    /// <summary>A store whose watches report one change, or changes without end.</summary>
    public class CountingStore : DispatchProxy
    {
        private static readonly Change s_change =
            new(ChangeKind.Put, "k"u8.ToArray(), new byte[600_000], 1, new("t"u8.ToArray()));

        internal bool IsBusy { get; set; }

        internal List<(WatchToken? From, CancellationToken Closed)> Watches { get; } = [];

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            Watches.Add(((WatchToken?)args![1], (CancellationToken)args[2]!));
            return FollowAsync(Watches[^1].Closed);
        }

        private async IAsyncEnumerable<Change> FollowAsync([EnumeratorCancellation] CancellationToken closed)
        {
            do yield return IsBusy ? s_change : s_change with { Value = default };
            while (IsBusy);
            await Task.Delay(Timeout.Infinite, closed);
        }
    }
}
