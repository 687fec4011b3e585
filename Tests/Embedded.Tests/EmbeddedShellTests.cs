using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests the shell with the embedded host and real files.</summary>
public sealed class EmbeddedShellTests(SharedEmbeddedCluster shared)
    : ShellFaultContract, IClassFixture<SharedEmbeddedCluster>
{
    [Theory, InlineData("default"), InlineData("write")]
    public async Task Every_change_of_a_reserved_key_needs_its_flag(string family)
    {
        const string Key = "~orleans/test/a";
        string[] changes =
        [
            $"put {Key} 2", $"append {Key} 2", $"cas {Key} 1 2", $"incr {Key}", $"renew {Key} --ttl 1h", $"del {Key}",
            $"batch put own 2 del {Key}", $"txn put own 2 put {Key} 2", $"txn incr {Key} 1", $"txn del {Key}",
            "del --prefix ~orleans/test/", "del --range ~orleans/test/ ~orleans/test0",
        ];
        foreach (string change in changes.Select(change => $"{change} --cf {family}"))
        {
            await ExpectAsync([$"put {Key} 1 --cf {family} --allow-reserved", $"del own --cf {family}"], "OK", "OK");
            Assert.Matches("'state put'.*--allow-reserved", await ExpectErrorAsync("Reserved", change));
            await ExpectAsync([$"txn if {Key} 1 if own (nil) --cf {family}"], "OK");
            Assert.Equal(0, (await RunAsync($"{change} --allow-reserved")).ExitCode);
        }
    }

    [Fact]
    public async Task An_imported_queue_gets_new_rows_at_its_end_and_a_hash_is_not_taken_for_its_row()
    {
        long last = (await Host.Store.EnqueueAsync("other/"u8.ToArray(), "1"u8.ToArray()) + 1_000_000) | 0xf;
        File.WriteAllText(PathOf("rows.tsv"), $"mail/{last:x16}\told\nmail-hash/1f3870be274f6c49\t1\n");
        Assert.StartsWith("imported 2 rows", (await RunAsync($"import {PathOf("rows.tsv")}")).Output);

        var mail = new StoreQueue(Host.Store, "mail/");
        Assert.InRange(await mail.EnqueueAsync("new"u8.ToArray()), last + 1, 1L << 44);
        Assert.Equal(["old", "new"], await mail.ReadAsync().Select(item => item.Text).ToArrayAsync());
    }

    [Fact]
    public async Task An_imported_queue_whose_numbers_have_no_letter_gets_new_rows_at_its_end_too()
    {
        File.WriteAllText(PathOf("rows.tsv"), "short/0000000090000000\told\n");
        Assert.StartsWith("imported 1 rows", (await RunAsync($"import {PathOf("rows.tsv")}")).Output);

        var queue = new StoreQueue(Host.Store, "short/");
        await queue.EnqueueAsync("new");
        Assert.Equal(["old", "new"], await queue.ReadAsync().Select(item => item.Text).ToArrayAsync());
    }

    [Fact]
    public async Task A_reader_whose_position_is_from_another_store_is_refused()
    {
        var queue = new StoreQueue(Host.Store, "followed/");
        long first = await queue.EnqueueAsync("first"), second = await queue.EnqueueAsync("second");
        Assert.Equal("second", (await queue.FollowAsync(after: first).FirstAsync()).Text);

        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(
            () => queue.FollowAsync(after: second + (1L << 40)).FirstAsync().AsTask());
    }

    protected override Task<ShellHost> StartHostAsync() => shared.TakeAsync();

    protected override Task StopHostAsync() => Task.CompletedTask;
}

/// <summary>Tests the shell's commands while no node answers.</summary>
public sealed class EmbeddedDeadlineTests : ShellDeadlineContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() =>
        _cluster.StartHostAsync(new KvClientOptions { Timeout = TimeSpan.FromSeconds(1) });

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands for the controller.</summary>
public sealed class EmbeddedControllerTests : ShellControllerContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands that split groups.</summary>
public sealed class EmbeddedSplitTests : ShellSplitContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands that merge groups.</summary>
public sealed class EmbeddedMergeTests : ShellMergeContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}
