using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Orleans.Raft.Processes;
using Xunit;

namespace Orleans.Raft.Upgrade;

/// <summary>A client of this build and the <c>kv</c> tool of a release. Both stay connected during an upgrade.</summary>
internal sealed class UpgradeClients(IHost host, ShellProcess oldKv, string gateways, ReleasedPrograms released)
    : IDisposable
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(1);

    private int _fillings;
    private int _transactions;
    private long _hits;
    private Func<int, Task>? _awaitAnswers;
    private volatile bool _isAtFullSpeed;

    private IKeyValueStore Store => host.Services.GetRequiredService<IKeyValueStore>();

    private IClusterAdministration Administration => host.Services.GetRequiredService<IClusterAdministration>();

    public static async Task<UpgradeClients> StartAsync(ReleasedPrograms released, string gateways) =>
        new(await ConnectAsync(gateways), ShellProcess.Start(released.Kv, ["--gateways", gateways]), gateways, released);

    /// <summary>Lets both clients call during some work, and checks every answer that they got.</summary>
    public async Task LoadWhileAsync(Func<Task> work)
    {
        ClusterStatus status = await Administration.GetStatusAsync();
        var few = new HistoryLoad(Store, HistoryLoadOptions.For(status, "W", "X", "Y", "x", "z") with { Clients = 4 });
        var many = new HistoryLoad(Store, HistoryLoadOptions.Busy(status));
        Task working = few.RunWhileAsync(1_000, fewAnsweredAsync => many.RunWhileAsync(1_000, async answeredAsync =>
        {
            _awaitAnswers = fewAnsweredAsync;
            await Task.WhenAll(answeredAsync(1_000), fewAnsweredAsync(1));
            await work();
        }));
        Task<int> appending = AppendUntilAsync(working);
        await Task.WhenAll(working, appending);
        RequireAllAnswered(few, "few");
        RequireAllAnswered(many, "many");
        Assert.Equal(await appending, (await AskOldKvAsync("get appended"))?.Length);
        Console.WriteLine($"  kv of {released.Version}: {await appending} appends, each applied once");
    }

    /// <summary>
    /// Keeps calls of both clients in flight during a step, if there is a load. At other times the callers rest between bursts,
    /// or they would starve a starting silo on a small machine.
    /// </summary>
    public async Task<T> AtFullSpeedAsync<T>(Func<Task<T>> step)
    {
        if (_awaitAnswers is null) return await step();
        _isAtFullSpeed = true;
        await _awaitAnswers(20);
        Task<T> stepping = step();
        while (!stepping.IsCompleted) await _awaitAnswers(20);
        _isAtFullSpeed = false;
        return await stepping;
    }

    /// <summary>
    /// Splits a group, and writes enough for new snapshots and log segments. This makes each build read every kind of
    /// data that the other build writes.
    /// </summary>
    public async Task FillAsync()
    {
        byte[] key = [(byte)'#', (byte)++_fillings];
        await Administration.CompleteAsync(new SplitRequest(key), TimeProvider.System);
        for (int i = 0; i < 32; i++) await Store.PutAsync(key, Filling(_fillings));
        for (int i = 1; i <= _fillings; i++)
            Assert.Equal(Filling(i), (await Store.GetAsync(new[] { (byte)'#', (byte)i }))?.ToArray());
    }

    public async Task<string?> FindHostOfOnlySlotAsync() => (await Administration.GetStatusAsync()).Nodes.Single().Silo;

    /// <summary>Requires that every gateway serves the release's calls, and that its formats stay in use.</summary>
    public async Task RequireReleasedCallsAsync()
    {
        await CommitAndWatchAsync();
        await Store.PutAsync("range", "1");
        Assert.Equal(1, await Store.DeleteRangeAsync(KeyRange.Prefix("range")));
        foreach (string gateway in gateways.Split(','))
        {
            using IHost one = await ConnectAsync(gateway, hasLibrary: false);
            IKvGrain grain = one.Services.GetRequiredService<IGrainFactory>().GetGrain<IKvGrain>(0);
            Assert.Equal(++_hits, await grain.Increment("hits", 1, TimeSpan.FromHours(1)));
            await one.StopAsync();
        }
        Assert.NotNull((await Store.ReadAsync("hits"))!.TimeLeft);
        Assert.Equal(released.Version, await ((KvClient)Store).GetFormatsAsync());
    }

    /// <summary>Waits for the formats that the cluster must keep until the upgrade is finished.</summary>
    public Task WaitForHeldFormatsAsync() =>
        Wait.UntilAsync($"the cluster keeps the formats of {released.Version}", async () =>
            (await Administration.AdministerAsync(new UpgradeStatusRequest())).Text
                .StartsWith($"formats {released.Version}: kept for 2", StringComparison.Ordinal));

    public async Task RequireFinishRefusedAsync()
    {
        var refusal = await Assert.ThrowsAsync<AdministrationRefusedException>(
            () => Administration.CompleteAsync(new FinishUpgradeRequest(), TimeProvider.System));
        Console.WriteLine($"  'upgrade finish' is refused: {refusal.Message}");
    }

    public async Task FinishUpgradeAsync()
    {
        if (!released.HasNewestFormats) await WaitForHeldFormatsAsync();
        await Administration.CompleteAsync(new FinishUpgradeRequest(), TimeProvider.System);
        await Wait.UntilAsync("the cluster uses the newest formats",
            async () => await ((KvClient)Store).GetFormatsAsync() == FeatureLevel.Highest.Program);
        await CommitAndWatchAsync();
    }

    public void Dispose()
    {
        oldKv.Dispose();
        host.Dispose();
    }

    private async Task CommitAndWatchAsync()
    {
        using var deadline = new CancellationTokenSource(s_deadline);
        await using IAsyncEnumerator<Change> changes =
            Store.WatchAsync(KeyRange.Prefix("new")).GetAsyncEnumerator(deadline.Token);
        await changes.MoveNextAsync();
        string once = $"!{++_transactions}";
        await Store.Transaction().RequireAbsent(once).Put(once, "1").Put("new", "1", s_deadline).CommitAsync();
        await changes.MoveNextAsync();
        Assert.Equal(changes.Current.Version, (await Store.ReadAsync("new"))?.Version);
    }

    private static void RequireAllAnswered(HistoryLoad load, string callers)
    {
        Console.WriteLine($"  this client, {callers} callers: {load.Judge($"upgrade-{callers}")}");
        IReadOnlyList<HistoryEntry> entries = load.History.Entries();
        Assert.DoesNotContain(entries, entry => entry.Outcome != OperationOutcome.Answered);
        TimeSpan slowest = entries.Max(entry => Stopwatch.GetElapsedTime(entry.InvokedAt, entry.ReturnedAt));
        Console.WriteLine($"  their slowest call took {slowest.TotalMilliseconds:0} ms");
    }

    private static byte[] Filling(int number) => [.. Enumerable.Repeat((byte)number, 200_000)];

    private static async Task<IHost> ConnectAsync(string gateways, bool hasLibrary = true)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.UseOrleansClient(client =>
        {
            client.UseGatewayHosts(gateways);
            client.Configure<ClusterOptions>(cluster => cluster.ClusterId = cluster.ServiceId = "orleans-raft");
            if (hasLibrary) client.AddOrleansRaftClient();
        });
        IHost connected = builder.Build();
        await connected.StartAsync();
        return connected;
    }

    private async Task<int> AppendUntilAsync(Task end)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        int count = 0;
        for (; !end.IsCompleted && (_isAtFullSpeed || await pace.WaitForNextTickAsync()); count++)
        {
            string? answer = await AskOldKvAsync("append appended x");
            Assert.True(answer == "OK", $"kv of {released.Version} answered: {answer ?? oldKv.Errors}");
        }
        return count;
    }

    private async Task<string?> AskOldKvAsync(string command) =>
        await oldKv.SendAsync(command) ? await oldKv.ReadLineAsync(s_deadline) : null;
}
