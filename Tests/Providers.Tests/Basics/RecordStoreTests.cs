using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Tests that chunked values are written atomically and leave no stray chunks, whichever step fails.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class RecordStoreTests(ProviderCluster cluster)
{
    // Writing this value takes five store calls: the upload's marker row, three chunks, and the record's head row.
    private readonly byte[] _large = RandomBytes(2500);
    private readonly byte[] _key = ProviderKeys.Encode($"{ProviderKeys.Root}test/{NewName()}");
    private readonly RecordStore _records = new(new InterceptedStore(cluster.Store));

    [Fact]
    public async Task Each_write_removes_the_chunks_of_the_one_before()
    {
        RecordVersion version = default;
        foreach ((int bytes, int chunks) in new[] { (991, 0), (992, 1), (3001, 4), (2000, 2), (0, 0), (1001, 2) })
        {
            byte[] value = RandomBytes(bytes);
            version = (await _records.WriteAsync(_key, value, RecordVersion.Parse(version.ETag), default)).Version;
            Assert.Equal(value, await ReadAsync(_records));
            Assert.Equal(chunks, (await cluster.ChunkKeysAsync()).Length);
        }
        await ClearAndExpectNoChunksAsync();
    }

    [Fact]
    public async Task One_of_several_concurrent_writers_wins_and_the_others_leave_nothing()
    {
        RecordVersion first = (await _records.WriteAsync(_key, _large, default, default)).Version;
        byte[][] values = [.. Enumerable.Range(0, 4).Select(_ => RandomBytes(2500))];
        RecordWrite[] writes = await Task.WhenAll(values.Select(v => _records.WriteAsync(_key, v, first, default)));
        RecordWrite won = Assert.Single(writes, write => write.Applied);
        Assert.Equal(values[Array.IndexOf(writes, won)], await ReadAsync(_records));
        await ClearAndExpectNoChunksAsync();
    }

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task A_writer_that_dies_leaves_the_old_value_and_its_chunks_are_swept(int call)
    {
        byte[] old = [1];
        RecordVersion version = (await _records.WriteAsync(_key, old, default, default)).Version;
        var dying = new RecordStore(new InterceptedStore(cluster.Store) { Before = InterceptedStore.DownFrom(call) });
        await Assert.ThrowsAsync<UnavailableException>(() => dying.WriteAsync(_key, _large, version, default));
        await ExpireLeaseAndSweepAsync();
        Assert.Equal(old, await ReadAsync(_records));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task A_writer_that_was_paused_beyond_its_lease_writes_nothing_more(int call)
    {
        RecordStore paused = Overtaken(call, ExpireLeaseAndSweepAsync);
        await Assert.ThrowsAsync<UnavailableException>(() => paused.WriteAsync(_key, _large, default, default));
        Assert.Null(await ReadAsync(_records));
        Assert.Empty(await cluster.ChunkKeysAsync());
    }

    [Fact]
    public async Task A_sweep_keeps_the_chunks_of_a_running_upload()
    {
        var sweeping = new ChunkStore(new InterceptedStore(cluster.Store));
        await Overtaken(5, () => sweeping.SweepAsync(default)).WriteAsync(_key, _large, default, default);
        Assert.Equal(_large, await ReadAsync(_records));
        await ClearAndExpectNoChunksAsync();
    }

    [Fact]
    public async Task A_reader_gets_the_whole_new_value_if_it_is_overwritten_during_the_read()
    {
        RecordVersion version = (await _records.WriteAsync(_key, RandomBytes(2500), default, default)).Version;
        Assert.Equal(_large, await ReadAsync(Overtaken(3, () => _records.WriteAsync(_key, _large, version, default))));
        await ClearAndExpectNoChunksAsync();
    }

    [Theory]
    [InlineData(10, 1)]
    [InlineData(2500, 5)]
    public async Task A_write_whose_answer_is_lost_succeeds(int bytes, int call)
    {
        var unlucky = new RecordStore(new InterceptedStore(cluster.Store) { LostAnswer = call });
        RecordWrite write = await unlucky.WriteAsync(_key, RandomBytes(bytes), default, default);
        Assert.Equal(new RecordWrite(true, (await _records.ReadAsync(_key, default))!.Version), write);
        await ClearAndExpectNoChunksAsync();
    }

    [Fact]
    public async Task An_outcome_stays_unknown_unless_the_writer_finds_its_own_write()
    {
        byte[] value = [1];
        var cutOff = new InterceptedStore(cluster.Store) { LostAnswer = 1, Before = InterceptedStore.DownFrom(2) };
        // The second writer loses to the first one, which wrote an equal value.
        foreach (InterceptedStore store in new[] { cutOff, new InterceptedStore(cluster.Store) { LostAnswer = 1 } })
        {
            await Assert.ThrowsAsync<OutcomeUnknownException>(() =>
                new RecordStore(store).WriteAsync(_key, value, default, default));
        }
    }

    [Fact]
    public async Task A_missing_chunk_and_a_foreign_row_are_errors()
    {
        await _records.WriteAsync(_key, _large, default, default);
        foreach (string chunk in await cluster.ChunkKeysAsync()) await cluster.Store.DeleteAsync(chunk);
        await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(_records));
        await cluster.Store.PutAsync(ProviderKeys.Describe(_key), "written by an application");
        await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(_records));
    }

    private RecordStore Overtaken(int call, Func<Task> other) =>
        new(new InterceptedStore(cluster.Store) { Before = number => number == call ? other() : Task.CompletedTask });

    private async Task<byte[]?> ReadAsync(RecordStore records) =>
        (await records.ReadAsync(_key, default))?.Value?.ToArray();

    private async Task ExpireLeaseAndSweepAsync()
    {
        string lease = (await cluster.ChunkKeysAsync()).Single(key => key.EndsWith("lease", StringComparison.Ordinal));
        Assert.NotNull((await cluster.Store.ReadAsync(lease))!.TimeLeft);
        await cluster.Store.DeleteAsync(lease);
        await cluster.SweepAllChunksAsync();
    }

    private async Task ClearAndExpectNoChunksAsync()
    {
        await _records.ClearAsync(_key, (await _records.ReadAsync(_key, default))!.Version, delete: true, default);
        Assert.Empty(await cluster.ChunkKeysAsync());
    }
}
