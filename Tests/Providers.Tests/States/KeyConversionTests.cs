using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;

namespace Orleans.Raft.Providers.Tests;

/// <summary>States under the keys of 0.2.0. Each test has a service of its own, without jobs.</summary>
[Collection(nameof(SharedCluster))]
public sealed class KeyConversionTests(SharedCluster cluster)
{
    private readonly string _service = $"{Guid.NewGuid():N}";

    private byte[] StageKey => ProviderKeys.Encode(StateLayout.Root + _service);

    [Theory]
    [InlineData(3)]
    [InlineData(5_000)]
    [InlineData(1_500_000)]
    public async Task A_read_converts_all_keys_before_it_answers(int length)
    {
        string text = new('a', length);
        foreach (string key in new[] { "a", "b" }) await StoreOldAsync(key, text);
        StateRows rows = Rows();
        Assert.Equal(text, await ReadAsync(rows, "a"));
        Assert.Equal(LayoutStage.Moved, rows.Layout.Known);
        Assert.False(await rows.Layout.HasOldRowsAsync(default, default));
        Assert.Equal(text, await ReadAsync(rows, "b"));
    }

    [Fact]
    public async Task A_writer_that_has_not_read_cannot_replace_a_state_with_an_old_key()
    {
        await StoreOldAsync("a", "old");
        Assert.False((await WriteAsync(Rows(), "a", "new")).Applied);
        Assert.Equal("old", await ReadAsync(Rows(), "a"));
    }

    [Fact]
    public async Task A_fence_does_not_create_a_row_beside_one_with_an_old_key()
    {
        await StoreOldAsync("a", "old");
        Assert.Null(await Rows().FenceAsync(Address("a"), read: null, stamp: 1, default));
        Assert.Equal("old", await ReadAsync(Rows(), "a"));
    }

    [Fact]
    public async Task A_conversion_that_the_previous_release_has_begun_is_finished_while_that_release_writes()
    {
        await cluster.Store.PutAsync(StageKey, new[] { (byte)LayoutStage.Moving });
        await new RecordStore(cluster.Store).WriteAsync(Address("moved").RowKey, "1"u8.ToArray(), default, default);
        RecordVersion version = await StoreOldAsync("left", "2");
        var store = new InterceptedStore(cluster.Store);
        StateRows rows = Rows(store);
        rows.Layout.TryAlone = async work =>
        {
            // The work reads the stage, scans the old rows, and then commits their move.
            int commit = store.Calls + 2;
            store.Before = call => call == commit ? StoreOldAsync("left", "3", version) : Task.CompletedTask;
            return await work(default) == 1;
        };

        Assert.Equal(("1", "3"), (await ReadAsync(rows, "moved"), await ReadAsync(rows, "left")));
        Assert.Equal(LayoutStage.Moved, rows.Layout.Known);
        // That release has given out this ETag, and a grain may bring it along.
        Assert.False((await WriteAsync(rows, "left", "4", RecordVersion.Parse($"{version.Number}@1"))).Applied);
    }

    [Fact]
    public async Task A_read_waits_while_another_silo_converts_and_continues_its_work_if_that_silo_fails()
    {
        await StoreOldAsync("a", "old");
        StateRows rows = Rows();
        (var alone, int turns) = (rows.Layout.TryAlone, 0);
        rows.Layout.TryAlone = work => ++turns == 1 ? Task.FromResult(false) : alone(work);
        Assert.Equal(("old", 2), (await ReadAsync(rows, "a"), turns));
    }

    [Fact]
    public async Task No_state_reads_as_missing_wherever_an_outage_interrupts_the_conversion()
    {
        await StoreOldAsync("a", "old");
        var store = new InterceptedStore(cluster.Store);
        StateRows rows = Rows(store);
        for (int calls = 1; ; calls++)
        {
            store.Before = InterceptedStore.DownFrom(store.Calls + calls);
            string? read = null;
            if (await Record.ExceptionAsync(async () => read = await ReadAsync(rows, "a")) is { } failure)
            {
                Assert.IsType<UnavailableException>(failure);
                continue;
            }
            Assert.Equal("old", read);
            break;
        }
    }

    [Fact]
    public async Task A_read_leaves_a_service_without_states_empty_and_finds_the_old_rows_that_come_later()
    {
        StateRows rows = Rows();
        Assert.Null(await ReadAsync(rows, "a"));
        Assert.Null(await cluster.Store.GetAsync(StageKey));
        await StoreOldAsync("a", "restored");
        Assert.Equal("restored", await ReadAsync(rows, "a"));
    }

    [Fact]
    public async Task A_process_that_may_not_convert_reads_a_listed_state_and_changes_nothing()
    {
        await StoreOldAsync("a", "old");
        StateRows rows = HandEdits.RowsOf(cluster.Store, _service);
        StateAddress listed = (await new StateBrowser(cluster.Store).ListAsync(new(_service), keysOnly: true)
            .SingleAsync()).Address;
        Assert.Equal("old"u8.ToArray(), (await rows.ReadAsync(listed, default))!.Value!.Value.ToArray());
        await Assert.ThrowsAsync<UpgradeNeededException>(() => ReadAsync(rows, "a"));
        await Assert.ThrowsAsync<UpgradeNeededException>(() => WriteAsync(rows, "b", "new"));
        Assert.Null(await cluster.Store.GetAsync(StageKey));
    }

    private StateRows Rows(IKeyValueStore? store = null) =>
        new(store ?? cluster.Store, _service, () => Task.FromResult(true));

    private StateAddress Address(string key) => new(new(_service, "Default", "user", "s"), key);

    private async Task<RecordVersion> StoreOldAsync(string key, string text, RecordVersion expected = default)
    {
        RecordWrite write = await new RecordStore(cluster.Store).WriteAsync(
            ProviderKeys.Encode($"~orleans/state/{_service}/Default/0000002a/user/{key}/s"),
            Encoding.UTF8.GetBytes(text), expected, default);
        Assert.True(write.Applied);
        return write.Version;
    }

    private async Task<string?> ReadAsync(StateRows rows, string key) =>
        await rows.ReadAsync(Address(key), default) is { Value: { } value }
            ? Encoding.UTF8.GetString(value.Span)
            : null;

    private Task<RecordWrite> WriteAsync(StateRows rows, string key, string text, RecordVersion expected = default) =>
        rows.ChangeAsync(Address(key), expected, new(Encoding.UTF8.GetBytes(text), StateFacts.None), default);
}
