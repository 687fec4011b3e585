using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Storage;
using static Orleans.Raft.Providers.Tests.MeaningTests;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Silos store the rows from which a rehearsal learns what the stored values mean.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TypeRowTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo = new(cluster.Silo);

    public enum Stage { First, Second }

    [Fact]
    public async Task A_write_stores_the_rows_of_its_enums_and_times_first()
    {
        string service = cluster.Silo.GetCluster().ServiceId;
        await cluster.Silo.GetRequiredService<IGrainStorage>()
            .WriteStateAsync("s", GrainId.Create("staged", "1"), new GrainState<Staged>(new()));
        Assert.Equal([("First", "0"), ("Second", "1")], (await ReadAsync(service, typeof(Stage))).Present);
        Assert.Equal(
            [("Stages", $"System.String\n{typeof(Stage)}"), ("At", "System.DateTimeOffset"), ("Count", "System.Int32")],

            (await ReadAsync(service, typeof(Staged))).Present);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task An_enum_outside_a_member_has_its_row_too(bool isLeftToJsonNet)
    {
        var silo = new JsonSilo(cluster.Silo, settings =>
        {
            if (isLeftToJsonNet) settings.DefaultValueHandling = Newtonsoft.Json.DefaultValueHandling.Include;
        });
        Assert.Equal(!isLeftToJsonNet, silo.Json.Codecs.IsCompiled);
        silo.Write(isLeftToJsonNet ? new List<Rights> { Rights.Owner } : (object)new List<object> { Rights.Owner });
        await silo.Json.Codecs.Names.SaveAsync(default);
        Assert.Contains(("Owner", $"{long.MinValue}"), (await ReadAsync(silo.Service, typeof(Rights))).Present);
    }

    [Fact]
    public async Task The_row_follows_a_deployment_and_its_rollback()
    {
        MemberNames old = await RunBuildAsync(("Open", "0"), ("Paid", "1"), ("Gone", "5"));
        await RunBuildAsync(("Draft", "0"), ("Open", "1"), ("Paid", "2"));
        TypeRow row = await ReadAsync(_silo.Service, typeof(Status));
        Assert.Equal([("Draft", "0"), ("Open", "1"), ("Paid", "2"), ("Gone", "5")], row.Present);
        Assert.Equal([("Open", "0"), ("Paid", "1")], row.Former);

        await Wait.UntilAsync(async () =>
        {
            await old.SaveAllAsync(default);
            return (row = await ReadAsync(_silo.Service, typeof(Status))).Present.Contains(("Paid", "1"));
        });
        Assert.Equal([("Draft", "0"), ("Open", "1"), ("Paid", "2")], row.Former);
    }

    [Fact]
    public async Task A_build_that_only_lacks_a_member_leaves_the_row_alone()
    {
        await RunBuildAsync(("Open", "0"), ("Paid", "1"));
        byte[] key = KeyOf(_silo.Service, typeof(Status));
        long version = (await cluster.Store.ReadAsync(key))!.Version;
        await RunBuildAsync(("Open", "0"));
        Assert.Equal(version, (await cluster.Store.ReadAsync(key))!.Version);
    }

    [Fact]
    public async Task A_row_of_a_newer_version_stays_and_stops_no_write()
    {
        byte[] key = KeyOf(_silo.Service, typeof(Stage));
        await cluster.Store.PutAsync(key, "newer");
        _silo.Write(Stage.Second);
        await _silo.Json.Codecs.Names.SaveAsync(default);
        Assert.Equal("newer", await cluster.Store.GetTextAsync(key));
        Assert.Contains("unknown format", Assert.Single(_silo.Warnings));
    }

    private static byte[] KeyOf(string service, Type type) =>
        ProviderKeys.Encode(TypeRow.PrefixOf(service) + ProviderKeys.Part(type.FullName!));

    private async Task<TypeRow> ReadAsync(string service, Type type) =>
        TypeRow.Decode("", default, (await cluster.Store.GetAsync(KeyOf(service, type)))!.Value);

    private async Task<MemberNames> RunBuildAsync(params (string, string)[] members)
    {
        MemberNames names = new JsonSilo(cluster.Silo, service: _silo.Service).Json.Codecs.Names;
        names.Types.Add(new TypeRow(typeof(Status).FullName!, IsEnum: true, members, []));
        await names.SaveAsync(default);
        return names;
    }

    [GenerateSerializer]
    public sealed class Staged
    {
        [Id(0)] public Dictionary<string, Stage?[]>? Stages { get; set; }

        [Id(1)] public DateTimeOffset At { get; set; }

        [Id(2)] public int Count { get; set; }
    }
}
