using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>These rows are in users' stores, so they must keep opening.</summary>
public sealed class RecordedFormatTests
{
    private static readonly DateTimeOffset Time = DateTimeOffset.FromUnixTimeSeconds(1_800_000_000);

    internal static StateAddress State { get; } = new(new("s", "p", "t", "n"), "k");

    internal static HistoryKey Key { get; } = new(7, Time, NextStamp: -2);

    internal static FeedEvent Event { get; } = new(State, 8, FeedCause.Written, Time, Stamp: -2, "{}"u8.ToArray());

    internal static IndexCatalog Catalog { get; } = IndexCatalog.Empty.Reguard([State.Kind.Prefix]) with
    {
        Recorders =
        [
            new("c", Feed: null) { Keep = TimeSpan.FromDays(1), Kinds = [new(State.Kind.Prefix, 1) { Since = Time }] },
            new("c", new("shop", "orders", 3)) { SendsExisting = true, Kinds = [new(State.Kind.Prefix, 1) { SentThrough = "k" }] },
        ],
    };

    [Fact]
    public void A_catalog_with_a_history_and_a_feed_opens()
    {
        byte[] row = Convert.FromBase64String("AQEBGH5vcmxlYW5zL2dyYWlucy9zL3AvdC9uLwEAAAACAWMAgICn05IZAAEYfm9ybGVhbnMv"
            + "Z3JhaW5zL3MvcC90L24vAQGAgKrt2Nvc7wgAAWMBBHNob3AGb3JkZXJzAwAAAAABARh+b3JsZWFucy9ncmFpbnMvcy9wL3Qvbi8BAAEBaw==");
        Assert.Equivalent(Catalog, IndexCatalog.Decode(default, row), strict: true);
    }

    [Fact]
    public void A_row_of_a_history_opens()
    {
        byte[] key = Encoding.ASCII.GetBytes("~orleans/grains/s/p/t/n/4f7/k/history/0000000000000007-08df72dd8daa8000-fffffffffffffffe");
        Assert.Equal(Key, HistoryKey.Parse(key));
        Assert.Equal(key, Key.Of(State));
        Assert.Equal([.. State.RowKey, .. "/history/start"u8], HistoryKey.StartKey(State));
        byte[] row = Convert.FromBase64String("AQUAAAAAAAAAe30=");
        Assert.Equal(("{}", 5), (Encoding.ASCII.GetString(RecordHead.Decode(key, row).Value!.Value.Span), RecordHead.StampOf(row)));
    }

    [Fact]
    public void An_event_of_a_feed_opens()
    {
        var read = FeedEvent.Decode(Convert.FromBase64String("4AEAAR1+b3JsZWFucy9ncmFpbnMvcy9wL3Qvbi80ZjcvawiAgKrt2Nvc7wj+/////////wJ7fQ=="));
        Assert.Equal(Event, read with { Value = Event.Value });
        Assert.Equal("{}"u8.ToArray(), read.Value!.Value.ToArray());
    }

    [Fact]
    public void A_notice_of_a_reminder_opens()
    {
        using ServiceProvider services = new ServiceCollection().Configure<ClusterOptions>(cluster => cluster.ServiceId = "s").BuildServiceProvider();
        byte[] key = Encoding.ASCII.GetBytes("~orleans/reminder-notices/s/a941f557/t/k/pay");
        ReminderEntry read = GrainRows.DecodeReminder(key, Convert.FromBase64String("AQF0AWsDcGF5AICqjd1y30gAwGkqyQAAAAFl"));
        Assert.Equal((GrainId.Create("t", "k"), "pay", Time.UtcDateTime, TimeSpan.FromDays(1), "e"),
            (read.GrainId, read.ReminderName, read.StartAt, read.Period, read.ETag));
        var cluster = services.GetRequiredService<Microsoft.Extensions.Options.IOptions<ClusterOptions>>();
        var notices = new ReminderNotices(cluster, null!, null!, null!, null!);
        Assert.Equal(key, notices.Keys.Of(read.GrainId, "pay"));
    }
}
