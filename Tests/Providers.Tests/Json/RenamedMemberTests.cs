using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One process cannot have two builds of a class, so these tests store what the other build would.</summary>
[Collection(nameof(SharedCluster))]
public sealed class RenamedMemberTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo = new(cluster.Silo);

    [Fact]
    public async Task A_member_keeps_its_value_under_a_name_that_another_build_stores_later()
    {
        await SaveOwnAsync<Box<string>>();
        await SaveOtherAsync(typeof(Box<>), (0, "Text"), (1, "Count"));
        Box<string> read = await ReadAsync<Box<string>>("""{"Text":"Ada","$defaults":"Count"}""");
        Assert.Equal(("Ada", 0), (read.Value, read.Number));
        Assert.Empty(_silo.Warnings);
    }

    [Fact]
    public async Task The_parameters_of_a_record_and_the_members_of_a_base_class_have_ids_of_their_own()
    {
        await SaveOtherAsync(typeof(Cell), (-1, "Column"), (-2, "Row"));
        await SaveOtherAsync(typeof(Base), (0, "Old"));
        await SaveOtherAsync(typeof(Derived<>), (0, "Older"));
        Assert.Equal(new Cell(1, 2), _silo.Read<Cell>("""{"Column":1,"Row":2}"""));
        Derived<long> read = await ReadAsync<Derived<long>>("""{"Old":1,"Older":2}""");
        Assert.Equal((1, 2), (read.Inherited, read.Value));
    }

    [Theory]
    [InlineData("""{"Value":1,"Number":2}""", 1, 2)]
    [InlineData("""{"Number":2,"Count":3}""", 0, 2)]
    [InlineData("""{"Count":3,"$defaults":"Number"}""", 0, 0)]
    public async Task A_name_that_still_exists_wins(string json, int value, int number)
    {
        await SaveOtherAsync(typeof(Box<>), (1, "Value"), (0, "Number"), (1, "Count"));
        Box<int> read = await ReadAsync<Box<int>>(json);
        Assert.Equal((value, number), (read.Value, read.Number));
    }

    [Fact]
    public async Task A_member_that_is_gone_or_has_another_type_is_logged_once()
    {
        await SaveOtherAsync(typeof(Box<>), (1, "Label"), (2, "Gone"));
        for (int i = 0; i < 2; i++) Assert.Equal(7, (await ReadAsync<Box<int>>("""{"Label":"x","Gone":1}""")).Number);
        Assert.Collection(_silo.Warnings,
            first => Assert.Contains("'Label'", first), next => Assert.Contains("'Gone'", next));
    }

    [Fact]
    public async Task A_write_stores_the_names_first_and_keeps_those_of_other_builds()
    {
        string service = cluster.Silo.GetCluster().ServiceId;
        byte[] key = ProviderKeys.Encode($"{ProviderKeys.Prefix("classes", service)}renamed-once");
        await cluster.Store.PutAsync(key, new ClassRow("", [(0, "Before")]).Encode());
        await cluster.Silo.GetRequiredService<IGrainStorage>()
            .WriteStateAsync("s", GrainId.Create("renamed", "1"), new GrainState<Renamed>(new()));
        Assert.Equal([(0, "Before"), (0, "After"), (ClassRow.OwnName, typeof(Renamed).FullName!)],
            ClassRow.Decode("", key, (await cluster.Store.GetAsync(key))!.Value).Names);
    }

    [Fact]
    public async Task The_names_of_declared_states_are_stored_without_a_write_unless_the_service_has_no_state()
    {
        byte[] key = ProviderKeys.Encode(ProviderKeys.Prefix("classes", _silo.Service) + typeof(Untouched).FullName);
        var job = new MemberNamesJob(_silo);
        await job.RunAsync(default);
        Assert.Null(await cluster.Store.GetAsync(key));

        string row = $"{ProviderKeys.Prefix("events", _silo.Service)}row";
        await cluster.Store.PutAsync(row, "");
        await Wait.UntilAsync(async () =>
        {
            await job.RunAsync(default);
            return await cluster.Store.GetAsync(key) is not null;
        });
        await cluster.Store.DeleteAsync(row);
    }

    [Fact]
    public async Task A_member_keeps_its_value_when_a_getter_takes_its_old_name()
    {
        await SaveOtherAsync(typeof(Hidden<>), (0, "Shown"));
        Assert.Equal(3, (await ReadAsync<Hidden<int>>("""{"Shown":3}""")).Shown);
    }

    private async Task<T> ReadAsync<T>(string json) =>
        (await _silo.Json.DeserializeAsync<T>(new BinaryData(json), default))!;

    private Task SaveOwnAsync<T>() where T : new()
    {
        _silo.Write(new T());
        return _silo.Json.Codecs.Names.SaveAsync(default);
    }

    private Task SaveOtherAsync(Type type, params (int, string)[] names)
    {
        MemberNames other = new JsonSilo(cluster.Silo, service: _silo.Service).Json.Codecs.Names;
        other.Add(new ClassRow(type.FullName!, names));
        return other.SaveAsync(default);
    }

    [GenerateSerializer, Alias("renamed-once")]
    public sealed class Renamed
    {
        [Id(0)] public int After { get; set; }
    }

    [GenerateSerializer]
    public abstract class Part;

    [GenerateSerializer]
    public sealed class Untouched : Part
    {
        [Id(0)] public int Number { get; set; }
    }

    public interface IUntouchedGrain : IGrainWithIntegerKey;

    public sealed class UntouchedGrain : Grain<Box<List<Part>>>, IUntouchedGrain;
}
