using System.Diagnostics;
using System.Text;
using Orleans.Raft.Client;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>Callbacks meet contention, their own conditions, cancellation and deadlines alike in every way.</summary>
[Collection(nameof(Callers))]
public sealed class ContendedCallTests(Callers callers) : IAsyncLifetime
{
    private static readonly byte[] Stock = "g"u8.ToArray();

    /// <summary>Null stands for <see cref="IKeyValueStore"/>.</summary>
    public static TheoryData<Caller?> Ways => [null, .. Enum.GetValues<Caller>().Cast<Caller?>()];

    public Task InitializeAsync() => callers.EmptyAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory, MemberData(nameof(Ways))]
    public async Task All_tickets_are_sold_and_no_buyer_fails(Caller? caller)
    {
        IWay way = WayOf(caller);
        await way.PutAsync(Stock, "20"u8.ToArray(), 0);
        await Task.WhenAll(Enumerable.Range(0, 30).Select(buyer => way.TransactAsync([Stock], (values, attempt) =>
        {
            if (int.Parse(values[0], null) is > 0 and var left)
            {
                attempt.Add(new(ItemKind.Put, Stock, Encoding.UTF8.GetBytes($"{left - 1}")));
                attempt.Add(new(ItemKind.Put, [(byte)'a', (byte)buyer], [1]));
            }
            return Task.CompletedTask;
        })));
        Assert.Equal(20, await callers.Store.CountAsync(KeyRange.Prefix("a")));
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_condition_of_the_callback_ends_the_call_when_it_has_failed_twice(Caller? caller)
    {
        Item[] conditions =
        [
            new(ItemKind.RequireValue, Stock, [1]),
            new(ItemKind.Increment, Stock, Number: -1) { Limits = (0, null) },
        ];
        foreach (Item condition in conditions)
        {
            int runs = 0;
            IWay way = WayOf(caller);
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => way.TransactAsync([], (_, attempt) =>
            {
                runs++;
                attempt.Add(condition);
                return Task.CompletedTask;
            }));
            Assert.Equal(("Conflict", 2), (CodeOf(failure), runs));
        }
    }

    [Theory, MemberData(nameof(Ways))]
    public async Task A_call_that_keeps_losing_can_be_cancelled(Caller? caller)
    {
        using var cancellation = new CancellationTokenSource();
        int runs = 0;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => LoseAsync(WayOf(caller), () =>
        {
            if (++runs == 3) cancellation.Cancel();
        }, cancellation.Token));
        Assert.Equal(3, runs);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_call_that_keeps_losing_ends_with_a_conflict_once_its_timeout_is_over()
    {
        TimeSpan usual = new KvClientOptions().Timeout, longer = TimeSpan.FromSeconds(8);
        callers.ConfigureClient = client =>
            client.Configure<OrleansRaftClientOptions>(options => options.Client = new() { Timeout = longer });
        var host = await callers.ConnectAsync(Caller.LibraryClient);
        callers.ConfigureClient = null;
        (IWay Way, TimeSpan Timeout)[] ways =
        [
            (new StoreWay(host.Get<IKeyValueStore>()), longer),
            (new GrainWay(host.Get<IGrainFactory>().GetGrain<IKvGrain>(0)), longer),
            (WayOf(Caller.BareClient), usual),
        ];
        await Task.WhenAll(ways.Select(async one =>
        {
            long began = Stopwatch.GetTimestamp();
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(
                () => LoseAsync(one.Way, () => { }, default).WaitAsync(RaftTestCluster.Deadline));
            Assert.Equal("Conflict", CodeOf(failure));
            Assert.Contains("\"g\"", failure.Message, StringComparison.Ordinal);
            Assert.True(Stopwatch.GetElapsedTime(began) >= one.Timeout, failure.Message);
        }));
    }

    [Fact]
    public async Task Transact_takes_keys_as_text_and_returns_the_value_of_its_callback()
    {
        IKvGrain kv = callers.KvOf(Caller.LibraryClient);
        Assert.True((await kv.Transact(["g"], (_, transaction) => transaction.Put("g", "7"))).Committed);
        Assert.Equal(7, await kv.Transact(["g"], (values, _) => { return int.Parse(values[0], null); }));
        Assert.Equal(7, await kv.Transact<int>(["g"], (values, _) => int.Parse(values[0], null)));
        Assert.Equal("7", await kv.Transact(["a"], async (_, _) => { return await kv.GetText("g"); }));
    }

    private static string? CodeOf(Exception failure) =>
        (failure as KeyValueException)?.Code ?? (failure as KvGrainException)?.Code;

    private IWay WayOf(Caller? caller) =>
        caller is { } kind ? new GrainWay(callers.KvOf(kind)) : new StoreWay(callers.Store);

    /// <summary>Another writer changes the key in every run of the callback.</summary>
    private Task LoseAsync(IWay way, Action ran, CancellationToken token) => way.TransactAsync([Stock], (_, attempt) =>
    {
        attempt.Add(new(ItemKind.Put, Stock, "0"u8.ToArray()));
        ran();
        return callers.Store.IncrementAsync(Stock, cancellationToken: CancellationToken.None);
    }, token);
}
