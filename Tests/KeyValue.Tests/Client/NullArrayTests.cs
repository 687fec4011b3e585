using Orleans.Raft.Testing;
using CompareAndSet = System.Func<System.ReadOnlyMemory<byte>, System.ReadOnlyMemory<byte>?, System.ReadOnlyMemory<byte>?,
    Orleans.Raft.KeyValue.ColumnFamily, System.Threading.CancellationToken,
    System.Threading.Tasks.Task<Orleans.Raft.KeyValue.CompareAndSetResult>>;

namespace Orleans.Raft.KeyValue.Tests.Client;

/// <summary>
/// Null means no value, and an empty array means an empty value, however the caller writes them. The test also proves
/// that these calls compile.
/// </summary>
public sealed class NullArrayTests
{
    private static readonly byte[] s_key = [1];
    // Always null, but the compiler cannot know that.
    private static readonly byte[]? s_nothing = s_key.Length == 1 ? null : s_key;
    private static readonly byte[] s_bytes = [7, 7];
    private static readonly byte[] s_empty = [];

    private readonly StoreCluster _cluster = StoreCluster.Start();
    private readonly KvClient _client;

    public NullArrayTests() => _client = _cluster.CreateClient();

    public static TheoryData<string, Func<IKeyValueStore, Task<CompareAndSetResult>>> WaysToExpectNothing()
    {
        ReadOnlyMemory<byte> key = s_key;
        ReadOnlyMemory<byte> memory = s_bytes;
        ReadOnlyMemory<byte>? none = null;
        var segment = new ArraySegment<byte>(s_bytes);
        return new()
        {
            { "null, array", store => store.CompareAndSetAsync(key, null, s_bytes) },
            { "null, memory", store => store.CompareAndSetAsync(key, null, memory) },
            { "default, memory", store => store.CompareAndSetAsync(key, default, memory) },
            { "default, array", store => store.CompareAndSetAsync(s_key, default, s_bytes) },
            { "array, array", store => store.CompareAndSetAsync(key, s_nothing, s_bytes) },
            { "array, memory", store => store.CompareAndSetAsync(key, s_nothing, memory) },
            { "array, segment", store => store.CompareAndSetAsync(key, s_nothing, segment) },
            { "array, writable memory", store => store.CompareAndSetAsync(key, s_nothing, s_bytes.AsMemory()) },
            { "memory, memory", store => store.CompareAndSetAsync(key, none, memory) },
            { "memory, array", store => store.CompareAndSetAsync(key, none, s_bytes) },
            { "conditional", store => store.CompareAndSetAsync(key, s_key.Length == 1 ? null : s_bytes, memory) },
            { "casts", store => store.CompareAndSetAsync(key, (byte[]?)null, (ReadOnlyMemory<byte>?)memory) },
            { "names", store => store.CompareAndSetAsync(key, expected: null, replacement: s_bytes) },
            { "names in another order", store => store.CompareAndSetAsync(replacement: memory, expected: s_nothing, key: key) },
            { "all arguments", store => store.CompareAndSetAsync(key, s_nothing, s_bytes, ColumnFamily.Default, default) },
            { "the client itself", store => ((KvClient)store).CompareAndSetAsync(key, s_nothing, memory) },
            { "a delegate", store => ((CompareAndSet)store.CompareAndSetAsync)(key, null, memory, default, default) },
            {
                "a delegate without a type", store =>
                {
                    var compareAndSet = store.CompareAndSetAsync;
                    return compareAndSet(key, null, memory, default, default);
                }
            },
        };
    }

    [Theory]
    [MemberData(nameof(WaysToExpectNothing))]
    public void Compare_and_set_that_expects_null_succeeds_only_if_the_key_is_missing(
        string way, Func<IKeyValueStore, Task<CompareAndSetResult>> compareAndSet)
    {
        Assert.True(_cluster.Run(() => compareAndSet(_client)).Applied, way);
        Assert.Equal(s_bytes, Get());
        CompareAndSetResult again = _cluster.Run(() => compareAndSet(_client));
        Assert.False(again.Applied, way);
        Assert.Equal(s_bytes, again.Current!.Value.ToArray());
    }

    [Fact]
    public void An_array_that_is_null_as_the_replacement_removes_the_key()
    {
        IKeyValueStore store = _client;
        ReadOnlyMemory<byte> memory = s_bytes;
        Func<Task<CompareAndSetResult>>[] removals =
        [
            () => store.CompareAndSetAsync(s_key, memory, s_nothing), () => store.CompareAndSetAsync(s_key, s_bytes, s_nothing),
            () => store.CompareAndSetAsync(s_key, s_bytes, null), () => _client.CompareAndSetAsync(s_key, memory, s_nothing),
        ];
        foreach (Func<Task<CompareAndSetResult>> removal in removals)
        {
            _cluster.Run(() => store.PutAsync(s_key, s_bytes));
            Assert.True(_cluster.Run(removal).Applied);
            Assert.Null(Get());
        }
    }

    [Fact]
    public void An_empty_array_or_memory_is_a_value()
    {
        KvClient store = _client;
        Assert.False(_cluster.Run(() => store.CompareAndSetAsync(s_key, s_empty, s_bytes)).Applied);
        Assert.True(_cluster.Run(() => store.CompareAndSetAsync(s_key, null, s_empty)).Applied);
        Assert.Empty(Get()!);
        Assert.False(_cluster.Run(() => store.CompareAndSetAsync(s_key, s_nothing, s_bytes)).Applied);
        Assert.True(_cluster.Run(() => store.CompareAndSetAsync(s_key, ReadOnlyMemory<byte>.Empty, s_bytes)).Applied);
        _cluster.Run(() => store.BatchAsync([new WriteOperation(s_key, s_empty)]));
        Assert.Empty(Get()!);
    }

    [Fact]
    public void A_write_of_null_removes_the_key()
    {
        ReadOnlyMemory<byte>? none = null;
        WriteOperation[] removals =
        [
            new(s_key, s_nothing), new(s_key, null), new(s_key, default), new(s_key, none, ColumnFamily.Default),
            new(Key: s_key, Value: s_nothing), new(s_key, Value: null, Family: ColumnFamily.Default),
            new WriteOperation(s_key, s_bytes) with { Value = null }, new() { Key = s_key },
        ];
        foreach (WriteOperation removal in removals)
        {
            _cluster.Run(() => _client.PutAsync(s_key, s_bytes));
            _cluster.Run(() => _client.BatchAsync([removal]));
            Assert.Null(Get());
        }
        Assert.Null(new CompareAndSetResult(false, s_nothing).Current);
        Assert.Null(new CompareAndSetResult(Applied: false, Current: null).Current);
    }

    [Fact]
    public void A_required_value_is_refused_if_it_is_null()
    {
        IKeyValueStore store = _client;
        _cluster.Run(() => store.PutAsync(s_key, s_bytes));
        Func<Task>[] calls =
        [
            () => store.PutAsync(s_key, s_nothing), () => store.AppendAsync(s_key, s_nothing),
            () => _client.PutAsync(s_key, s_nothing), () => _client.AppendAsync(s_key, s_nothing),
        ];
        foreach (Func<Task> call in calls)
        {
            KeyValueArgumentException refused = Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(call));
            Assert.Equal("BadArgument", refused.Code);
            Assert.Contains("null", refused.Message, StringComparison.Ordinal);
        }
        Assert.Equal("EmptyKey",
            Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(() => store.PutAsync(s_nothing, s_bytes))).Code);
        Assert.Equal(s_bytes, Get());
    }

    private byte[]? Get() => _cluster.Run(() => _client.GetAsync(s_key))?.ToArray();
}
