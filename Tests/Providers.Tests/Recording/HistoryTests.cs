using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(RecordingCluster))]
public sealed class HistoryTests(RecordingCluster cluster)
{
    private static readonly TimeSpan Tick = TimeSpan.FromTicks(1);

    [Theory]
    [InlineData(SiloBuild.Whole, false)]
    [InlineData(SiloBuild.Whole, true)]
    [InlineData(SiloBuild.Lean, true)]
    public async Task Each_write_and_clear_is_a_version_that_holds_from_its_time_on(SiloBuild writer, bool onClient)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(writer);
        string?[] texts = ["a", "b", null, "c", null];
        List<(long Version, DateTimeOffset Before, DateTimeOffset After)> writes = [];
        foreach (string? text in texts)
        {
            DateTimeOffset before = DateTimeOffset.UtcNow;
            writes.Add((await grain.WriteAsync(text), before, DateTimeOffset.UtcNow));
        }
        StateVersion<Purchase>[] versions = [.. Enumerable.Reverse(await ListAsync(grain, onClient))];
        Assert.Equal(writes.Zip(texts, (write, text) => (write.Version, text is null, text)),
            versions.Select(one => (one.Version, one.IsCleared, one.State?.Text)));
        foreach ((int i, StateVersion<Purchase> version) in versions.Index())
        {
            Assert.InRange(version.WrittenAt!.Value, writes[i].Before, writes[i].After);
            Assert.Equal(version, await AsOfAsync(grain, version.WrittenAt.Value, onClient));
            Assert.Equal(i == 0 ? null : versions[i - 1], await AsOfAsync(grain, version.WrittenAt.Value - Tick, onClient));
        }
        Assert.Contains("It is complete from", (await Assert.ThrowsAsync<InvalidOperationException>(
            () => AsOfAsync(grain, DateTimeOffset.UtcNow.AddHours(-1), onClient))).Message);
    }

    [Fact]
    public async Task An_expiry_is_a_version()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.WriteAsync("brief", TimeSpan.Zero);
        await Wait.UntilAsync(async () => (await ListAsync(grain))[0].IsCleared);
        Assert.Equal([null, "brief"], (await ListAsync(grain)).Select(one => one.State?.Text));
    }

    [Fact]
    public async Task A_long_history_comes_in_pages_without_a_gap()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        for (int i = 0; i < 260; i++) await grain.WriteAsync($"{i}");
        List<StateVersion<Purchase>> versions = await ListAsync(grain, onClient: true);
        Assert.Equal(Enumerable.Range(0, 260).Reverse().Select(i => $"{i}"), versions.Select(one => one.State!.Text));
        Assert.All(versions, one => Assert.NotNull(one.WrittenAt));
        Assert.Equal(versions[77], await AsOfAsync(grain, versions[77].WrittenAt!.Value));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_erased_history_keeps_only_the_present_state_and_continues(bool onClient)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync(), other = await cluster.NewGrainAsync();
        foreach (string text in new[] { "a", "b", "c" }) await Task.WhenAll(grain.WriteAsync(text), other.WriteAsync(text));
        DateTimeOffset early = (await ListAsync(grain))[1].WrittenAt!.Value;
        await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.States(onClient).EraseHistoryAsync(GrainId.Create("misspelled", "1")));
        Assert.Equal(2, await cluster.States(onClient).EraseHistoryAsync(grain.GetGrainId()));
        Assert.Equal("c", Assert.Single(await ListAsync(grain)).State!.Text);
        await Assert.ThrowsAsync<InvalidOperationException>(() => AsOfAsync(grain, early, onClient));

        DateTimeOffset late = DateTimeOffset.UtcNow;
        await grain.WriteAsync("d");
        Assert.Equal("c", (await AsOfAsync(grain, late))!.State!.Text);
        Assert.Equal((2, 3), ((await ListAsync(grain)).Count, (await ListAsync(other)).Count));
    }

    [Fact]
    public async Task The_chunks_of_former_versions_survive_a_sweep_and_go_with_an_erase()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        string?[] texts = [new('a', 1_200_000), new('b', 1_200_000), null];
        foreach (string? text in texts) await grain.WriteAsync(text);
        await SweepAsync();
        Assert.Equal(Enumerable.Reverse(texts), (await ListAsync(grain, onClient: true)).Select(one => one.State?.Text));

        ChunkSet[] chunks = await ChunksAsync(grain, "order");
        Assert.Equal(2, chunks.Length);
        await cluster.States().EraseHistoryAsync(grain.GetGrainId());
        foreach (ChunkSet set in chunks) Assert.Equal(0, await CountRowsAsync(set));
    }

    [Fact]
    public async Task The_sweep_removes_the_chunks_of_a_version_once_their_lease_has_expired()
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        foreach (char letter in "ab") await grain.WriteAsync(new(letter, 1_200_000));
        ChunkSet old = Assert.Single(await ChunksAsync(grain, "order"));
        Assert.InRange((await cluster.Store.ReadAsync(old.LeaseKey))!.TimeLeft!.Value, TimeSpan.FromHours(23), TimeSpan.FromHours(25));
        await cluster.Store.DeleteAsync(old.LeaseKey);
        await Wait.UntilAsync(async () =>
        {
            await SweepAsync();
            return await CountRowsAsync(old) == 0;
        });
        Assert.Equal(new string('b', 1_200_000), (await grain.ReadStoredAsync()).Order);
    }

    [Fact]
    public async Task Versions_expire_and_a_grain_still_writes_after_the_row_of_its_clear_has_expired()
    {
        IPurchaseGrain kept = await cluster.NewGrainAsync(), cleared = await cluster.NewGrainAsync();
        foreach (string text in new[] { "a", "b" }) await kept.PutAsync("blip", new Blip(text));
        await cleared.PutAsync("blip", new Blip("a"));
        await cleared.DoAsync(async own =>
        {
            var blip = await own.OpenAsync<Blip>("blip");
            await blip.ClearStateAsync();
            await Wait.UntilAsync(async () => await TextsAsync(cleared) is [] && await TextsAsync(kept) is ["b"]);
            Assert.Null(await cluster.Store.ReadAsync(cluster.AddressOf(cleared, "blip").RowKey));
            blip.State = new("again");
            await blip.WriteStateAsync();
        });
        Assert.Equal(["again"], await TextsAsync(cleared));

        async Task<List<string?>> TextsAsync(IPurchaseGrain grain) =>
            await cluster.States().ListVersionsAsync<Blip>(grain.GetGrainId(), "blip").Select(one => one.State?.Text).ToListAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_state_without_a_history_is_an_error(bool onClient)
    {
        IPurchaseGrain grain = await cluster.NewGrainAsync();
        await grain.DoAsync(own => own.WriteBothAsync("a"));
        Assert.Contains("AddStateHistory", (await Assert.ThrowsAsync<InvalidOperationException>(
            async () => await cluster.States(onClient).ListVersionsAsync<Remark>(grain.GetGrainId(), "audit").ToListAsync())).Message);
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => cluster.States(onClient).ReadAsOfAsync<Remark>(grain.GetGrainId(), "audit", DateTimeOffset.UtcNow));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => cluster.States(onClient).ReadAsOfAsync<Purchase>(grain.GetGrainId(), "order", DateTimeOffset.UtcNow, "missing"));
    }

    [Fact]
    public async Task Grains_with_long_keys_and_generic_grains_have_histories_and_feeds()
    {
        IPurchaseGrain longKey = await cluster.NewGrainAsync(keyEnd: new string('ü', 300) + "/history/");
        var generic = cluster.Client.GetGrain<IBasketGrain<Dictionary<string, List<Purchase>>>>(ProviderCluster.NewName());
        foreach (string text in new[] { "a", "b" }) await Task.WhenAll(longKey.WriteAsync(text), generic.Write(new(text)));
        await longKey.WriteAsync(null);
        foreach ((IAddressable grain, string?[] texts) in new (IAddressable, string?[])[] { (longKey, ["a", "b", null]), (generic, ["a", "b"]) })
        {
            Assert.Equal(Enumerable.Reverse(texts), (await ListAsync(grain, onClient: true)).Select(one => one.State?.Text));
            Assert.Equal(texts, (await PurchaseFeedGrain.Log.WaitAsync(grain, texts.Length)).Select(change => change.State?.Text));
            Assert.Equal(texts.Length - 1, await cluster.States().EraseHistoryAsync(grain.GetGrainId()));
        }
    }

    private ValueTask<List<StateVersion<Purchase>>> ListAsync(IAddressable grain, bool onClient = false) =>
        cluster.States(onClient).ListVersionsAsync<Purchase>(grain.GetGrainId(), "order").ToListAsync();

    private Task<StateVersion<Purchase>?> AsOfAsync(IAddressable grain, DateTimeOffset moment, bool onClient = false) =>
        cluster.States(onClient).ReadAsOfAsync<Purchase>(grain.GetGrainId(), "order", moment);

    /// <summary>Its scan is linearizable, so it meets every marker.</summary>
    private Task SweepAsync() => new ChunkStore(new Orleans.Tests.InterceptedStore(cluster.Store)).SweepAsync(default);

    /// <summary>The chunks of all versions but the present one.</summary>
    private ValueTask<ChunkSet[]> ChunksAsync(IAddressable grain, string state) => new StateHistory(cluster.Rows, cluster.AddressOf(grain, state))
        .ListAsync(long.MaxValue, 10, default).Skip(1).Select(version => version.Head.Chunks!).ToArrayAsync();

    private async Task<int> CountRowsAsync(ChunkSet chunks) =>
        (await Task.WhenAll(Enumerable.Range(0, chunks.Count).Select(chunks.KeyOf).Concat([chunks.LeaseKey, chunks.MarkerKey])
            .Select(key => cluster.Store.ReadAsync(key)))).Count(row => row is not null);
}
