using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Storage;
using static Orleans.Raft.Providers.Tests.ProviderCluster;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Grain storage, called as Orleans calls it.</summary>
[Collection(nameof(ProviderCluster))]
public sealed class GrainStorageTests(ProviderCluster cluster)
{
    private readonly GrainId _grain = NewGrain();

    [Theory]
    [InlineData("Default")]
    [InlineData(Binary)]
    public async Task Only_the_latest_etag_writes_or_clears(string provider)
    {
        IGrainStorage storage = Storage(provider);
        var state = new GrainState<int>(1);
        await storage.WriteStateAsync("s", _grain, state);
        string? old = state.ETag;
        await storage.WriteStateAsync("s", _grain, state);
        foreach (string? etag in new[] { old, null, "0", "-1", "no number" })
        {
            var stale = new GrainState<int>(2) { ETag = etag };
            var conflict = await Assert.ThrowsAsync<InconsistentStateException>(
                () => storage.WriteStateAsync("s", _grain, stale));
            Assert.Equal((state.ETag, etag), (conflict.StoredEtag, conflict.CurrentEtag));
            await Assert.ThrowsAsync<InconsistentStateException>(() => storage.ClearStateAsync("s", _grain, stale));
        }
        Assert.Equal((1, state.ETag, true), await ReadAsync(provider, "s", _grain));
    }

    [Theory]
    [InlineData("Default", false)]
    [InlineData(Keeping, true)]
    public async Task A_cleared_state_is_empty_and_can_be_written_again(string provider, bool keepsETag)
    {
        var state = new GrainState<int>(1);
        await Storage(provider).WriteStateAsync("s", _grain, state);
        string? first = state.ETag;
        await Storage(provider).ClearStateAsync("s", _grain, state);
        Assert.Equal((0, keepsETag, false), (state.State, state.ETag is not null, state.RecordExists));
        Assert.Equal((0, state.ETag, false), await ReadAsync(provider, "s", _grain));
        await Storage(provider).WriteStateAsync("s", _grain, state);
        Assert.NotEqual(first, state.ETag);
    }

    [Fact]
    public async Task Reading_an_ordinary_state_writes_nothing()
    {
        Assert.Equal((0, null, false), await ReadAsync("Default", "s", _grain));
        var state = new GrainState<int>(1);
        await Storage("Default").WriteStateAsync("s", _grain, state);
        Assert.Equal((1, state.ETag, true), await ReadAsync("Default", "s", _grain));
    }

    [Fact]
    public async Task Similar_and_long_names_have_their_own_states()
    {
        string huge = new('x', 10_000);
        (string Provider, string Name, GrainId Grain)[] states =
        [
            .. new[] { "", "a/b", "a%2fb", "A/b", "\ud800", "\ud801", huge + 1, huge + 2 }
                .Select(name => ("Default", name, _grain)),
            (Keeping, "", _grain),
            ("Default", "", GrainId.Create(huge, huge + 1)),
            ("Default", "", GrainId.Create(huge, huge + 2)),
        ];
        foreach ((int i, (string provider, string name, GrainId grain)) in states.Index())
            await Storage(provider).WriteStateAsync(name, grain, new GrainState<int>(i));
        foreach ((int i, (string provider, string name, GrainId grain)) in states.Index())
            Assert.Equal(i, (await ReadAsync(provider, name, grain)).State);
    }

    [Fact]
    public async Task The_key_of_a_state_never_changes()
    {
        await Storage(Binary).WriteStateAsync("€", GrainId.Create("user", "a/é"), new GrainState<int>(1));
        string service = ProviderKeys.Part(cluster.Services.GetCluster().ServiceId);
        byte[] key = ProviderKeys.Encode($"~orleans/grains/{service}/binary/user/%u20ac/d57/a%2f%c3%a9");
        Assert.NotNull(await cluster.Store.GetAsync(key));
    }

    [Fact]
    public async Task A_state_above_the_limit_is_refused()
    {
        var refusal = await Assert.ThrowsAsync<ArgumentException>(() =>
            Storage(Tiny).WriteStateAsync("s", _grain, new GrainState<string>(new string('x', 101))));
        Assert.Contains("MaxStateBytes allows 100", refusal.Message);
        Assert.False((await ReadAsync(Tiny, "s", _grain)).Exists);
    }

    private IGrainStorage Storage(string name) => cluster.Services.GetRequiredKeyedService<IGrainStorage>(name);

    private async Task<(int State, string? ETag, bool Exists)> ReadAsync(string provider, string name, GrainId grain)
    {
        var state = new GrainState<int>(-1);
        await cluster.Silos[1].GetRequiredKeyedService<IGrainStorage>(provider).ReadStateAsync(name, grain, state);
        return (state.State, state.ETag, state.RecordExists);
    }
}
