using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>No way to call the store lets an application at the providers' rows.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ReservedKeyTests : IAsyncLifetime
{
    private readonly Callers _callers = new() { Silos = 1 };

    public Task InitializeAsync() => _callers.InitializeAsync();

    public Task DisposeAsync() => _callers.DisposeAsync();

    [Fact]
    public async Task Every_caller_is_kept_from_the_rows_that_the_providers_of_silos_and_clients_write()
    {
        await _callers.HostOf(Caller.Silo).Draft().Type("saved");
        await using var held = await new RaftLockProvider(_callers.Store).CreateLock("lock").AcquireAsync();
        await _callers.Store.PutAsync("own", "1");

        foreach (Caller caller in Enum.GetValues<Caller>())
        {
            IKvGrain kv = _callers.KvOf(caller);
            KvGrainException refusal = await Assert.ThrowsAsync<KvGrainException>(() => kv.Put("~orleans/x", "1"));
            Assert.Equal("Reserved", refusal.Code);
            Assert.Equal(1, await kv.Count(new KvRange([], [])));
            Assert.NotEqual(0, await kv.Count(KvRange.Prefix("~orleans/locks/")));
        }
        foreach (Caller caller in (Caller[])[Caller.Silo, Caller.LibraryClient])
        {
            IKeyValueStore store = _callers.HostOf(caller).Get<IKeyValueStore>();
            await Assert.ThrowsAsync<KeyValueArgumentException>(() => store.PutAsync("~orleans/x", "1"));
            Assert.Equal("own", (await store.ScanAsync(KeyRange.All).SingleAsync()).KeyText);
            Assert.NotEqual(0, await store.CountAsync(KeyRange.Prefix("~orleans/locks/")));
        }
    }
}
