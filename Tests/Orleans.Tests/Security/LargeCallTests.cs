using System.Buffers;
using System.Diagnostics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Client;
using Orleans.Raft.Fuzz;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the limits on the memory that clients' calls take on a silo.</summary>
public sealed class LargeCallTests : IDisposable
{
    private static readonly byte[] Value = new byte[900_000];

    private static readonly Serializer Codecs = new ServiceCollection()
        .AddSerializer(all => all.AddAssembly(typeof(IKvGrain).Assembly)).BuildServiceProvider()
        .GetRequiredService<Serializer>();

    private readonly string _directory = Directory.CreateTempSubdirectory("silo-").FullName;
    private readonly GatewayLoad _load = new(1 << 20, new VirtualTime());

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_call_is_refused_by_its_bytes_before_it_has_arrived_and_by_its_fields_before_it_is_decoded()
    {
        using var calls = new LargeCalls(new CallMemory(1 << 20), _load, mostCallBytes: 3 << 20, Codecs);
        Assert.Null(calls.Check(Find(BatchOf(1, Value))));
        Assert.Equal("BatchTooLarge", calls.Check(Find(BatchOf(1, new byte[2 << 20])[..40_000]))?.Code);
        Assert.Null(calls.Check(Find(BatchOf(5_000, null))));
        Assert.Equal("BatchTooLarge", calls.Check(Find(BatchOf(50_000, null)))?.Code);
        Assert.Null(calls.Check(Find(MessageOf(Codecs.SerializeToArray<object>(new byte[2 << 20])))));
    }

    [Fact]
    public void Calls_that_are_still_arriving_share_the_gateways_memory()
    {
        var arriving = new CallMemory(1 << 20);
        byte[] message = BatchOf(1, Value);
        using LargeCalls first = new(arriving, _load, 1 << 30, Codecs), second = new(arriving, _load, 1 << 30, Codecs);
        Assert.Null(first.Check(Find(message[..40_000])));
        Assert.Null(first.Check(Find(message[..80_000])));
        Assert.Equal("Unavailable", second.Check(Find(message[..40_000]))?.Code);
        Assert.Null(first.Check(Find(message)));
        Assert.Null(second.Check(Find(message[..40_000])));
        second.Dispose();
        Assert.Equal(0, arriving.HeldBytes);
    }

    [Fact]
    public async Task A_client_is_held_up_while_too_many_of_its_calls_have_not_reached_the_grain()
    {
        using var calls = new LargeCalls(new CallMemory(1 << 20), _load, 1 << 30, Codecs);
        for (int i = 0; i < 2; i++) Assert.Null(calls.Check(Find(BatchOf(1, Value))));
        Task paced = calls.PaceAsync(default).AsTask();
        Assert.False(paced.IsCompleted);
        _load.NoteStarted(Value.Length);
        await paced.WaitAsync(RaftTestCluster.Deadline);
    }

    [Fact]
    public void A_reply_counts_from_the_grain_until_the_client_has_taken_it()
    {
        for (int i = 0; i < 2; i++) _load.NoteAnswered(Value.Length);
        Assert.True(_load.HasTooManyReplies);
        _load.AddUnsent(Value.Length);
        Assert.True(_load.HasTooManyReplies);
        _load.AddUnsent(-Value.Length);
        Assert.False(_load.HasTooManyReplies);
    }

    [Fact]
    public void No_body_crashes_or_hangs_the_count_of_its_fields()
    {
        using var watch = new HangWatch(hanging => Environment.FailFast($"Input {hanging.Number} does not end."));
        FuzzResult result = FuzzRun.Run(new FieldsTarget(), seed: 1, 0, Effort.Of(3_000, thorough: 30_000), watch);
        Assert.True(result is { Finding: null, Accepted: > 0, Refused: > 0 }, $"{result} {result.Finding}");
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Without_memory_every_kind_of_call_is_refused_and_changes_nothing()
    {
        await using var silos = new ApplicationSilos();
        int[] seeds = [FreePort()];
        IHost silo = await silos.StartAsync("a", seeds[0], seeds), client = await silos.ConnectAsync(seeds);
        IKvGrain kv = (await silos.ConnectPlainAsync(seeds)).Get<IGrainFactory>().GetGrain<IKvGrain>(0);
        CallMemory memory = silo.Get<SiloStore>().Memory;
        byte[] key = [1];
        Task byLibrary;
        using (memory.TryTake(memory.CapacityBytes))
        {
            byLibrary = client.Get<IKeyValueStore>().PutAsync("waited", Encoding.UTF8.GetString(Value));
            foreach (Task call in new[]
            {
                kv.Put(key, key), kv.Append(key, key), kv.CompareAndSet(key, null, key), kv.Delete(key), kv.Get(key),
                kv.Batch([new(key, key)]), kv.Commit(new KvTransaction().Put(key, key)), kv.Read(key),
                kv.ReadMany([key]), kv.Scan(new([], [])), kv.AsReference<IBundleGrain>().ExecuteMany(0, [1], [Value]),
            })
                Assert.Equal("Unavailable", (await Assert.ThrowsAsync<KvGrainException>(() => call)).Code);
            Assert.Equal(GroupReplyStatus.Busy, (GroupReplyStatus)(await kv.Execute(1, 0, Value)).Status);
        }
        await byLibrary;
        Assert.Null(await kv.Get(key));
        await RaftTestCluster.WaitAsync("all memory is returned", () => memory.HeldBytes == 0);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task While_many_replies_are_unread_only_large_results_are_refused()
    {
        await using var silos = new ApplicationSilos();
        int[] seeds = [FreePort()];
        IHost silo = await silos.StartAsync("a", seeds[0], seeds), client = await silos.ConnectAsync(seeds);
        IKvGrain kv = (await silos.ConnectPlainAsync(seeds)).Get<IGrainFactory>().GetGrain<IKvGrain>(0);
        byte[] small = [1], large = [2];
        silo.Get<GatewayLoad>().AddUnsent(CallMemory.HeapBytes);
        await kv.Batch([new(small, small), new(large, Value)]);
        Task<VersionedValue?> byLibrary = client.Get<IKeyValueStore>().ReadAsync(large);
        foreach (Task call in new Task[]
        {
            kv.Get(large), kv.Read(large), kv.ReadMany([large]), kv.Scan(new([], [])),
            kv.CompareAndSet(large, small, small),
        })
            Assert.Equal("Unavailable", (await Assert.ThrowsAsync<KvGrainException>(() => call)).Code);
        Assert.Equal(small, await kv.Get(small));
        Assert.False(byLibrary.IsCompleted);
        silo.Get<GatewayLoad>().AddUnsent(-CallMemory.HeapBytes);
        Assert.Equal(Value.Length, (await byLibrary)!.Value.Length);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task While_many_replies_are_unread_a_large_change_waits_for_its_watcher()
    {
        await using var silos = new ApplicationSilos();
        int[] seeds = [FreePort()];
        IHost silo = await silos.StartAsync("a", seeds[0], seeds), client = await silos.ConnectAsync(seeds);
        var store = client.Get<IKeyValueStore>();
        byte[] key = [1];
        await using IAsyncEnumerator<Change> changes = store.WatchAsync(KeyRange.Of(key)).GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());
        silo.Get<GatewayLoad>().AddUnsent(CallMemory.HeapBytes);
        Task<bool> next = changes.MoveNextAsync().AsTask();
        await store.PutAsync(key, Value);

        long version = (await silo.Get<SiloStore>().Client.ReadAsync(key))!.Version;
        Core.GroupId group = silo.Get<SiloStore>().Client.Ranges!.Find(key).Group;
        var watch = new WatchRequest(new WatchedRanges([KeyRange.Of(key)]), version - 1);
        GroupReply reply =
            await silo.Get<SiloStore>().ExecuteAsync(group, new GroupRequest(RequestKind.Watch, watch.Encode()));
        Assert.Equal((CallMemory.Busy.Reason, false), (reply.Reason, next.IsCompleted));
        silo.Get<GatewayLoad>().AddUnsent(-CallMemory.HeapBytes);
        Assert.True(await next.WaitAsync(RaftTestCluster.Deadline));
        Assert.Equal(Value.Length, changes.Current.Value.Length);
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Large_and_many_calls_do_not_exhaust_a_small_heap()
    {
        int port = FreePort();
        string log = Path.Combine(_directory, "log");
        File.WriteAllText(log, "");
        ProcessStartInfo start = ProgramFiles.Command(ProgramFiles.Find("Silo"), ["--name", "one", "--nodes", "one",
            "--data", _directory, "--silo-port", $"{FreePort()}", "--gateway-port", $"{port}"]);
        start.Environment["DOTNET_GCHeapHardLimit"] = "0x10000000";
        using var silo = SiloProcess.Start("one", start, log);
        await silo.Ready.WaitAsync(RaftTestCluster.Deadline);
        using IHost client = new HostBuilder().UseOrleansClient(builder => builder.UseGatewayHosts($"127.0.0.1:{port}")
            .Configure<ClusterOptions>(cluster => cluster.ClusterId = "orleans-raft")
            .Configure<ClientMessagingOptions>(calls => calls.ResponseTimeout = RaftTestCluster.Deadline)
            .AddOrleansRaftClient(options => options.Client = RaftTestCluster.Patient)).Build();
        await client.StartAsync();
        await using StoreClient plain = await StoreClient.ConnectPlainAsync(builder => builder.UseGatewayHosts($"127.0.0.1:{port}")
            .Configure<ClientMessagingOptions>(calls => calls.ResponseTimeout = RaftTestCluster.Deadline));
        IKvGrain kv = plain.Grains.GetGrain<IKvGrain>(0);

        KvWrite[] tiny = [.. Enumerable.Range(0, 1_500_000).Select(_ => new KvWrite([], null))];
        Assert.Equal(["BatchTooLarge"], await CodesAsync(2, _ => kv.Batch(tiny)));
        Assert.Equal(["BatchTooLarge"], await CodesAsync(1, _ => kv.Put([1], new byte[60 << 20])));
        string[] overload = ["", "Unavailable", "OutcomeUnknown"];
        await RequireOnlyAsync(overload, 400, n => kv.Put([(byte)(n % 4)], Value));
        await client.Get<IKeyValueStore>().PutAsync(new byte[] { 1 }, Value);
        byte[][] same = [.. Enumerable.Repeat<byte[]>([1], 500)];
        await RequireOnlyAsync(["BatchTooLarge", "Unavailable"], 4, _ => kv.ReadMany(same));
        await RequireOnlyAsync(overload, 400, _ => kv.Get([1]));
        Assert.Equal(Value.Length, (await client.Get<IKeyValueStore>().ReadAsync(new byte[] { 1 }))!.Value.Length);
        await client.StopAsync();
        Assert.Equal(0, await silo.TerminateAsync());
        Assert.DoesNotContain("OutOfMemory", File.ReadAllText(log));
    }

    private static async Task RequireOnlyAsync(string[] codes, int count, Func<int, Task> call)
    {
        string[] others = [.. (await CodesAsync(count, call)).Except(codes)];
        Assert.True(others is [], string.Join('\n', others));
    }

    /// <returns>The different error codes, with an empty one for success.</returns>
    private static async Task<string[]> CodesAsync(int count, Func<int, Task> call) =>
        [.. (await Task.WhenAll(Enumerable.Range(0, count).Select(number => Record.ExceptionAsync(() => call(number)))))
            .Select(failure => (failure as KvGrainException)?.Code ?? $"{failure}").Distinct()];

    private static byte[] BatchOf(int writes, byte[]? value) => MessageOf(BodyOf(writes, value));

    private static byte[] BodyOf(int writes, byte[]? value)
    {
        IInvokable call = typeof(IKvGrain).Assembly.GetTypes().Where(type => type.Name.StartsWith(
                "Invokable_IKvGrain", StringComparison.Ordinal))
            .Select(type => (IInvokable)Activator.CreateInstance(type)!)
            .First(one => one.GetMethodName() == nameof(IKvGrain.Batch));
        call.SetArgument(0, Enumerable.Range(0, writes).Select(n => new KvWrite([(byte)n], value)).ToArray());
        return Codecs.SerializeToArray<object>(call);
    }

    /// <summary>A request whose header has only its flags.</summary>
    private static byte[] MessageOf(byte[] body) =>
        [.. new[] { sizeof(int), body.Length, 1 << 16 }.SelectMany(BitConverter.GetBytes), .. body];

    private static OrleansMessage Find(byte[] bytes) =>
        OrleansMessage.Find(new ReadOnlySequence<byte>(bytes), new SiloMessagingOptions())!.Value;

    private sealed class FieldsTarget : FuzzTarget
    {
        private const int MostFields = 100;

        public override string Name => "call-fields";

        public override byte[] Generate(FuzzRandom random) => BodyOf(random.Of(0, 1, 7, 20), new byte[30]);

        public override Reading Read(byte[] input)
        {
            OrleansMessage message = Find(MessageOf(input));
            bool hasFew = !message.HasMoreFieldsThan(MostFields, Codecs);
            return new Reading(message.FindBodyType(Codecs) is not null && hasFew);
        }

        public override long AllocationBound(int inputLength) => (4 << 20) + (100L * inputLength);

        public override string Replay(ulong seed, long number) =>
            $"dotnet test Tests/Orleans.Tests -c Release --filter {nameof(LargeCallTests)}";
    }
}
