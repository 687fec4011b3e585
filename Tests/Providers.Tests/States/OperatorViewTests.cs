using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What silos tell an operator about states: the spelling of keys, and the slowest requests.</summary>
[Collection(nameof(SharedCluster))]
public sealed class OperatorViewTests(SharedCluster cluster)
{
    private static readonly Guid Id = new("0f8fad5b-d9cb-469f-a165-70867728950e");

    [Fact]
    public async Task The_shell_reads_and_prints_keys_as_the_application_writes_them()
    {
        IClusterClient client = cluster.Client;
        (IAnyNote Grain, string Key)[] notes =
        [
            (client.GetGrain<IIntegerNote>(-260_026), "-260026"), (client.GetGrain<IIntegerCompoundNote>(26, "e+u"), "26+e+u"),
            (client.GetGrain<IGuidNote>(Id), $"{Id}"), (client.GetGrain<IGuidCompoundNote>(Id, "eu"), $"{Id}+eu"),
            (client.GetGrain<IStringNote>("1A"), "1A"),
        ];
        foreach ((IAnyNote grain, string key) in notes)
        {
            GrainId id = grain.GetGrainId();
            await grain.Write("before");
            Assert.Contains(key, (await cluster.RunAsync($"state list {id.Type} --app-keys")).Split('\n'));
            Assert.Contains($"{id.Key}", (await cluster.RunAsync($"state list {id.Type}")).Split('\n'));
            Assert.Contains("before", await cluster.RunAsync($"state get {id.Type} {key} --app-keys"));
            Assert.Equal("OK", await cluster.RunAsync($"state del {id.Type} {key} --app-keys"));
            Assert.Null(await grain.Read());
        }
        Assert.Contains("upper-case hexadecimal", await cluster.RunAsync("state put integernote 7b {}"));
        Assert.Contains("without dashes", await cluster.RunAsync($"state put {notes[2].Grain.GetGrainId().Type} {Id} {{}}"));
        Assert.DoesNotContain("7b", (await cluster.RunAsync("state list integernote")).Split('\n'));
        Assert.Contains("decimal integers", await cluster.RunAsync("state get integernote 1A --app-keys"));
        Assert.Contains("No running silo", await cluster.RunAsync("state get nothing 26 --app-keys"));
    }

    [Theory]
    [InlineData("1a")]
    [InlineData("01A")]
    [InlineData("text")]
    public void A_key_that_Orleans_would_not_write_has_no_other_spelling(string stored) =>
        Assert.All([GrainKeyKind.Integer, GrainKeyKind.Guid],
            kind => Assert.Null(AppKeys.FromStored(kind, Encoding.ASCII.GetBytes(stored))));

    [Fact]
    public void The_slowest_request_of_each_slot_stays_for_five_minutes_and_a_faster_one_allocates_nothing()
    {
        var time = new VirtualTime();
        var slow = new SlowRequests(time);
        StateStore store = cluster.Silo.GetRequiredKeyedService<StateStore>("Default");
        var state = new StateRecord(GrainId.Create("note", "a"), "state");
        Take(4);
        Assert.Empty(slow.List());
        Array.ForEach([10, 30, 20, 6000], Take);
        Assert.Equal([30, 6000], slow.List().Select(kept => kept.Duration.TotalMilliseconds));

        long start = slow.Start();
        time.Advance(TimeSpan.FromMilliseconds(50));
        long allocated = GC.GetAllocatedBytesForCurrentThread();
        slow.End(start, "write", store, state);
        slow.End(slow.Start(), "write", store, state);
        Assert.Equal(allocated, GC.GetAllocatedBytesForCurrentThread());

        time.Advance(TimeSpan.FromMinutes(5));
        Assert.Empty(slow.List());

        void Take(int milliseconds)
        {
            long begun = slow.Start();
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            slow.End(begun, "write", store, state);
        }
    }

    [Fact]
    public async Task A_client_gets_the_slow_requests_of_all_silos()
    {
        foreach (IServiceProvider silo in cluster.Cluster.Silos.Select(silo => silo.ServiceProvider))
        {
            StateStore store = silo.GetRequiredKeyedService<StateStore>("Default");
            store.Slow.End(store.Slow.Start() - (3600 * store.Runtime.Time.TimestampFrequency), "write", store,
                new StateRecord(GrainId.Create("note", "slow"), "state"));
        }
        IStateEditor silos = cluster.Client.ServiceProvider.GetRequiredService<IStateEditor>();
        await Wait.UntilAsync(async () => (await silos.ListSlowAsync(default)).Requests
            .Where(request => request.State.Key == "slow").DistinctBy(request => request.Silo).Count() == 3);
    }
}
