using System.Collections.Immutable;
using Newtonsoft.Json;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A build with a set reads the states of a build with a list.</summary>
[Collection(nameof(SharedCluster))]
public sealed class StoredDuplicateTests(SharedCluster cluster)
{
    private readonly object _holder = new();
    private JsonSilo _silo = new(cluster.Silo);

    [Theory, InlineData(null), InlineData(TypeNameHandling.All), InlineData(TypeNameHandling.None)]
    public async Task A_list_without_duplicates_is_read_and_written_as_a_set(TypeNameHandling? ofJsonNet)
    {
        LeaveToJsonNet(ofJsonNet);

        WithSet read = await ReadAsync<WithSet>("a", "b");

        Assert.Equal(["a", "b"], _silo.Read<WithSet>(Write(read)).Tags.Order());
    }

    [Fact]
    public async Task The_interface_of_a_set_follows_the_same_rule()
    {
        Assert.Contains("\"b\"", Write(await ReadAsync<WithAnySet>("a", "b")));

        WithAnySet read = await ReadAsync<WithAnySet>("a", "a");

        Assert.Throws<ArgumentException>(() => Write(read));
    }

    [Theory, InlineData(null), InlineData(TypeNameHandling.All), InlineData(TypeNameHandling.None)]
    public async Task Duplicates_are_read_but_not_dropped_by_a_write(TypeNameHandling? ofJsonNet)
    {
        LeaveToJsonNet(ofJsonNet);

        WithSet read = await ReadAsync<WithSet>("a", "b", "a");

        Assert.Equal(["a", "b"], read.Tags.Order());
        Assert.Contains("[DropDuplicates]", Assert.Throws<ArgumentException>(() => _silo.Write(read)).Message);
        Assert.Throws<ArgumentException>(() => Write(read with { }));
        WithSet copyOfTransaction = _silo.Json.Copy(read);
        Assert.Throws<ArgumentException>(() => _silo.Write(copyOfTransaction));
    }

    [Fact]
    public async Task A_changed_copy_of_an_immutable_set_does_not_drop_them_either()
    {
        WithImmutableSet read = await ReadAsync<WithImmutableSet>("a", "a");

        Assert.Throws<ArgumentException>(() => Write(new WithImmutableSet(read.Tags.Add("b"))));
    }

    [Fact]
    public async Task The_holder_may_write_again_once_it_has_read_a_state_without_them()
    {
        await ReadAsync<WithSet>("a", "a");

        WithSet read = await ReadAsync<WithSet>("b");

        Assert.Equal(["b"], _silo.Read<WithSet>(Write(read)).Tags);
    }

    [Fact]
    public async Task A_class_can_give_its_duplicates_up()
    {
        WithDeclaredSet read = await ReadAsync<WithDeclaredSet>("a", "b", "a");

        Assert.Equal(["a", "b"], _silo.Read<WithDeclaredSet>(Write(read)).Tags.Order());
    }

    private void LeaveToJsonNet(TypeNameHandling? types)
    {
        if (types is not { } own) return;
        _silo = new(cluster.Silo,
            settings => (settings.Formatting, settings.TypeNameHandling) = (Formatting.Indented, own));
    }

    private async Task<T> ReadAsync<T>(params List<string> tags)
    {
        string json = _silo.Write(new WithList(tags)).Replace(nameof(WithList), typeof(T).Name);
        return (await _silo.Json.DeserializeAsync<T>(new BinaryData(json), default, _holder))!;
    }

    private string Write<T>(T state) => _silo.Json.SerializeFor(_holder, state).ToString();

    [GenerateSerializer]
    public sealed record WithList(List<string> Tags);

    [GenerateSerializer]
    public sealed record WithSet(HashSet<string> Tags);

    [GenerateSerializer]
    public sealed record WithAnySet(ISet<string> Tags);

    [GenerateSerializer]
    public sealed record WithImmutableSet(ImmutableHashSet<string> Tags);

    [GenerateSerializer, DropDuplicates]
    public sealed record WithDeclaredSet(HashSet<string> Tags);
}
