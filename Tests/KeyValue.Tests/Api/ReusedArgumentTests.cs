using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Api;

/// <summary>
/// A call has read its arguments when it returns its task. The simulated store does nothing until the caller waits, so
/// each test overwrites its buffers before any answer comes.
/// </summary>
public sealed class ReusedArgumentTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    /// <summary>Each call gets the key "k" and the value "5", in a store where k = 1.</summary>
    private static readonly Dictionary<string, (Write Call, string Rows)> Writes = new()
    {
        ["put with a version"] = ((store, key, value) => store.PutAsync(value, key, ifVersion: 0), "5 = k, k = 1"),
        ["put with a time to live"] = ((store, key, value) => store.PutAsync(key, value, Hour), "k = 5"),
        ["put under a text"] = ((store, _, value) => store.PutAsync("k", value, Hour), "k = 5"),
        ["keep the time"] = ((store, key, value) => store.PutAsync(key, value, keepTimeToLive: true), "k = 5"),
        ["append"] = ((store, _, value) => store.AppendAsync("k", value), "k = 15"),
        ["compare and set"] = ((store, key, value) => store.CompareAndSetAsync(key, "1", value), "k = 5"),
        ["increment"] = ((store, key, _) => store.IncrementAsync(key), "k = 2"),
        ["renew"] = (async (store, key, _) => Assert.True(await store.RenewAsync(key, Hour)), "k = 1"),
        ["range delete"] = ((store, key, _) => store.DeleteRangeAsync(new KeyRange(key, default)), ""),
    };

    private readonly StoreCluster _cluster = StoreCluster.Start(new() { Groups = 2, Controller = new() });
    private readonly KvClient _client;

    public ReusedArgumentTests()
    {
        _client = _cluster.CreateClient();
        _cluster.Put(_client, "k", "1");
    }

    private delegate Task Write(IKeyValueStore store, byte[] key, byte[] value);

    public static TheoryData<string> WriteNames => [.. Writes.Keys];

    [Theory]
    [MemberData(nameof(WriteNames))]
    public void A_write_stores_the_arguments_of_the_call_also_if_it_must_wait_for_the_routes(string name)
    {
        foreach (KvClient store in new[] { _client, ClientWithLateRoutes() })
        {
            _cluster.Run(() => _client.DeleteRangeAsync(KeyRange.All));
            _cluster.Put(_client, "k", "1");
            byte[] key = Bytes.Of("k"), value = Bytes.Of("5");
            _cluster.Run(() => Overwriting(Writes[name].Call(store, key, value), key, value));
            Assert.Equal(Writes[name].Rows, ReadRows());
        }
    }

    [Fact]
    public void A_queue_gets_each_value_of_one_refilled_buffer()
    {
        var queue = new StoreQueue(ClientWithLateRoutes(), "q/");
        byte[] value = new byte[1];
        _cluster.Run(() => Overwriting(
            Tasks.AwaitAllAsync([.. "abc".Select(letter => queue.EnqueueAsync(Fill(value, letter)))]), value));
        Assert.Equal(["a", "b", "c"],
            _cluster.Run(() => queue.ReadAsync().Select(item => item.Text).Order().ToListAsync().AsTask()));
    }

    [Fact]
    public void Many_keys_can_come_from_one_refilled_buffer()
    {
        _cluster.Put(_client, "l", "2");
        byte[] key = new byte[1];
        IEnumerable<ReadOnlyMemory<byte>> keys = "klm".Select(letter => (ReadOnlyMemory<byte>)Fill(key, letter));
        IKeyValueStore store = ClientWithLateRoutes();
        Assert.Equal(["1", "2", null],
            _cluster.Run(() => Overwriting(store.GetManyAsync(keys), key)).Select(value => value.AsText()));
    }

    [Fact]
    public void A_split_whose_first_answer_is_lost_is_sent_again_with_the_key_of_the_call()
    {
        var connection = new WrappedConnection(_cluster)
        {
            Handle = (attempt, send) =>
                attempt == 1 ? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unknown)) : send(),
        };
        var administration = new AdministrationClient(connection, _cluster.Time, Seconds(10));
        byte[] key = Bytes.Of("c");
        _cluster.Run(() => Overwriting(administration.AskAsync(new SplitRequest(key)), key));
        Assert.Equal(AdministrationCodec.Encode(new SplitRequest(Bytes.Of("c")) { IsRepeat = true }),
            connection.Requests[^1].Batch.ToArray());
    }

    private static byte[] Fill(byte[] buffer, char letter)
    {
        Array.Fill(buffer, (byte)letter);
        return buffer;
    }

    private static TTask Overwriting<TTask>(TTask call, params byte[][] buffers) where TTask : Task
    {
        Assert.False(call.IsCompleted);
        foreach (byte[] buffer in buffers) Fill(buffer, 'z');
        return call;
    }

    private string ReadRows() =>
        string.Join(", ", _cluster.Run(() => _client.ScanAsync(KeyRange.All).ToListAsync().AsTask()));

    private KvClient ClientWithLateRoutes()
    {
        var connection = new WrappedConnection(_cluster)
        {
            Routes = async () =>
            {
                await Task.Delay(Seconds(0.1), _cluster.Time);
                return await _cluster.GetRoutesAsync();
            },
        };
        return new KvClient(connection, _cluster.Time, _cluster.Scheduler, new KvClientOptions(), seed: 1);
    }
}
