using System.Collections.Concurrent;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.DataProtection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web.Tests;

/// <summary>Tests when a read of the keys waits for the store, and which host makes a key.</summary>
public sealed class KeyRingReadTests(EmbeddedSite site) : KeyRingFixture(site)
{
    private readonly Pool _pool = new();
    private readonly Clock _clock = new();
    private BlockingCalls _calls = null!;
    private KeyRingCache? _cache;

    private ProviderRuntime Runtime => ProviderRuntime.System with { Scheduler = _pool, Time = _clock };

    public override Task DisposeAsync()
    {
        _cache?.Dispose();
        _pool.Resume();
        return base.DisposeAsync();
    }

    [Fact]
    public async Task Reads_after_the_first_need_no_thread_of_the_pool()
    {
        Protector(Host()).Protect("ada");
        KeyRingRepository repository = Repository();
        XElement key = Assert.Single(repository.GetAllElements());

        _pool.Stall();

        IReadOnlyCollection<XElement> again = await OnOwnThread(repository.GetAllElements);
        Assert.True(XNode.DeepEquals(key, Assert.Single(again)));
    }

    [Fact]
    public async Task A_running_host_learns_of_the_keys_and_revocations_of_other_hosts()
    {
        IServiceProvider first = Host(), second = Host();
        Protector(first).Protect("ada");
        Guid old = Assert.Single(KeysOf(second).GetAllKeys()).KeyId;

        KeysOf(first).CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(30));
        KeysOf(first).RevokeKey(old);

        await Wait.UntilAsync(() => Task.FromResult(KeysOf(second).GetAllKeys().Any(key => key.IsRevoked)), "revoked");
        Assert.Equal(2, KeysOf(second).GetAllKeys().Count);
    }

    [Fact]
    public void A_copy_that_the_store_has_long_not_confirmed_is_not_used()
    {
        Protector(Host()).Protect("ada");
        bool isDown = false;
        KeyRingRepository repository = Repository(() => isDown ? throw new UnavailableException("It is down.") : Store);
        Assert.Single(repository.GetAllElements());
        _cache!.Dispose();
        isDown = true;
        Assert.Single(repository.GetAllElements());

        _clock.Shift = TimeSpan.FromHours(1);

        Assert.Throws<UnavailableException>(repository.GetAllElements);
    }

    [Fact]
    public async Task The_first_read_frees_its_thread_if_the_pool_has_stalled_and_completes_later()
    {
        Protector(Host()).Protect("ada");
        KeyRingRepository repository = Repository();
        _calls.NoteServing();
        _pool.Stall();

        await Assert.ThrowsAsync<UnavailableException>(() => OnOwnThread(repository.GetAllElements));
        int queued = _pool.Waiting;
        await Assert.ThrowsAsync<UnavailableException>(() => OnOwnThread(repository.GetAllElements));
        Assert.Equal(queued, _pool.Waiting);

        _pool.Resume();
        await Wait.UntilAsync(() => Task.FromResult(_cache!.Current is not null), "the read has completed");
        Assert.Single(repository.GetAllElements());
    }

    [Fact]
    public async Task A_host_that_takes_the_claim_just_after_another_has_stored_a_key_releases_it()
    {
        int calls = 0;
        KeyRingRepository late = Repository(() =>
        {
            // The first call finds no key, and the second takes the claim.
            if (++calls == 2) Protector(Host()).Protect("ada");
            return Store;
        });
        // The cache's watch would use the store too.
        _cache!.Dispose();

        Assert.Single(late.GetAllElements());

        Assert.Null(await Store.GetTextAsync($"{Prefix}claim"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Hosts_that_find_only_a_revoked_key_make_one_new_key_together(bool revokesAll)
    {
        IServiceProvider earlier = Host();
        Protector(earlier).Protect("ada");
        if (revokesAll) KeysOf(earlier).RevokeAllKeys(DateTimeOffset.UtcNow);
        else KeysOf(earlier).RevokeKey(Assert.Single(KeysOf(earlier).GetAllKeys()).KeyId);
        Assert.False((await Rows().ReadAsync(null, default)).HasDefaultKey(DateTimeOffset.UtcNow));

        IDataProtector[] hosts = [.. Enumerable.Range(0, 4).Select(_ => Protector(Host()))];
        string[] cookies = await Task.WhenAll(hosts.Select(host => OnOwnThread(() => host.Protect("ada"))));

        Assert.Single(KeysOf(Host()).GetAllKeys(), key => !key.IsRevoked);
        Assert.All(hosts, host => Assert.All(cookies, cookie => Assert.Equal("ada", host.Unprotect(cookie))));
    }

    [Fact]
    public async Task A_ring_has_a_default_key_exactly_if_Data_Protection_makes_none_for_now()
    {
        int withKey = 0;
        for (int seed = 0; seed < 25; seed++)
        {
            (Random random, string name) = (new Random(seed), $"{Name}-{seed}");
            DateTimeOffset now = DateTimeOffset.UtcNow;
            IKeyManager keys = KeysOf(Host(name, builder => builder.DisableAutomaticKeyGeneration()));
            for (int i = random.Next(1, 4); i > 0; i--)
            {
                DateTimeOffset activation = now.AddDays(random.Next(-30, 10) + 0.5);
                IKey key = keys.CreateNewKey(activation, activation.AddDays(random.Next(10, 60)));
                if (random.Next(5) == 0) keys.RevokeKey(key.KeyId);
                if (random.Next(8) == 0) keys.RevokeAllKeys(DateTimeOffset.UtcNow);
            }
            bool hasKey = (await Rows(name).ReadAsync(null, default)).HasDefaultKey(now);
            Guid[] before = [.. keys.GetAllKeys().Select(key => key.KeyId)];

            // The protected bytes have a header of four bytes, and then the key's id.
            var used = new Guid(Protector(Host(name)).Protect(new byte[1]).AsSpan(4, 16));

            Assert.True(hasKey == before.Contains(used), $"seed {seed}");
            if (hasKey) withKey++;
        }
        Assert.InRange(withKey, 3, 22);
    }

    private static Task<T> OnOwnThread<T>(Func<T> work) => Task.Factory
        .StartNew(work, default, TaskCreationOptions.LongRunning, TaskScheduler.Default).WaitAsync(Wait.Deadline);

    private KeyRingRows Rows(string? name = null, Func<IKeyValueStore>? store = null) =>
        new(store ?? (() => Store), name ?? Name, cipher: null, Guid.NewGuid());

    private KeyRingRepository Repository(Func<IKeyValueStore>? store = null)
    {
        (KeyRingRows rows, var maker) = (Rows(store: store), new KeyMaker(Host(), TimeProvider.System));
        _cache = new KeyRingCache(rows, import: null, maker, Runtime, NullLogger.Instance);
        _calls = new BlockingCalls(Runtime) { StallTime = TimeSpan.FromMilliseconds(50) };
        return new KeyRingRepository(rows, _cache, maker, _calls, Runtime);
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Shift.TotalSeconds * TimestampFrequency);
    }

    /// <summary>A thread pool that runs nothing while it is stalled.</summary>
    private sealed class Pool : TaskScheduler
    {
        private readonly ConcurrentQueue<Task> _waiting = new();
        private volatile bool _isStalled;

        public int Waiting => _waiting.Count;

        public void Stall() => _isStalled = true;

        public void Resume()
        {
            _isStalled = false;
            RunWaiting();
        }

        protected override void QueueTask(Task task)
        {
            _waiting.Enqueue(task);
            if (!_isStalled) RunWaiting();
        }

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task> GetScheduledTasks() => _waiting;

        private void RunWaiting()
        {
            while (_waiting.TryDequeue(out Task? task))
                ThreadPool.QueueUserWorkItem(next => TryExecuteTask(next), task, preferLocal: false);
        }
    }
}
