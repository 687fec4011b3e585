using System.Reflection;
using System.Reflection.Emit;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Orleans.Tests;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One process cannot have two builds of a class, so these tests store what the other build would.</summary>
[Collection(nameof(SharedCluster))]
public sealed class RenamedMemberTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo = new(cluster.Silo);

    [Fact]
    public async Task A_rollback_reads_the_renamed_member_and_not_the_getter_that_it_left_behind()
    {
        await SaveOwnAsync<Box<string>>();
        await SaveOtherAsync(typeof(Box<>), (0, "FullName"));
        Assert.Equal("Ada King", (await ReadAsync<Box<string>>("""{"FullName":"Ada King","Value":"Ada"}""")).Value);
    }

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

    [Fact]
    public async Task A_parameter_is_followed_by_its_id_and_not_by_its_position()
    {
        await SaveParametersAsync(typeof(Numbered), (1, "Limit"), (2, "Amount"));
        // This is the row of 0.5.0.
        await SaveOtherAsync(typeof(Numbered), (-1, "Limit"), (-2, "Amount"));
        Numbered read = await ReadAsync<Numbered>("""{"Limit":5000,"Amount":100}""");
        Assert.EndsWith("\"Balance\":100,\"Limit\":5000}", _silo.Write(read));
    }

    [Fact]
    public async Task A_parameter_that_was_removed_before_the_upgrade_does_not_reach_the_one_that_took_its_position()
    {
        await SaveOtherAsync(typeof(Numbered), (-1, "Limit"), (-2, "Balance"), (-1, "Balance"));
        Assert.Equal(100, (await ReadAsync<Numbered>("""{"Limit":5000,"Balance":100}""")).Balance);
        Assert.Equal(0, (await ReadAsync<Numbered>("""{"Limit":5000}""")).Balance);
    }

    [Fact]
    public async Task A_parameter_that_was_renamed_before_the_upgrade_keeps_its_value_with_a_warning()
    {
        await SaveOtherAsync(typeof(Numbered), (-1, "Amount"), (-1, "Balance"));
        Assert.Equal(100, (await ReadAsync<Numbered>("""{"Amount":100}""")).Balance);
        Assert.Matches("Numbered.Balance.*'Amount'.*position", Assert.Single(_silo.Warnings));
    }

    [Fact]
    public async Task A_parameter_that_is_renamed_together_with_the_upgrade_keeps_its_value_with_a_warning()
    {
        await SaveOtherAsync(typeof(Numbered), (-1, "Amount"), (-1, ClassRow.Zero));
        Assert.Equal(100, (await ReadAsync<Numbered>("""{"Amount":100}""")).Balance);
        Assert.Matches("Numbered.Balance.*'Amount'.*position", Assert.Single(_silo.Warnings));
    }

    [Fact]
    public async Task A_position_does_not_count_if_a_parameter_is_removed_together_with_the_upgrade()
    {
        await SaveOtherAsync(typeof(Numbered), (-1, "Limit"), (-2, "Amount"));
        Numbered read = await ReadAsync<Numbered>("""{"Limit":5000,"Amount":100}""");
        Assert.Equal(0, read.Balance);
        Assert.Contains("\"Limit\":5000,\"Amount\":100", _silo.Write(read));
    }

    /// <summary>The class's generated method writes at most its first member in a form that is known.</summary>
    [Theory, InlineData(0), InlineData(1)]
    public void A_class_whose_generated_ids_cannot_all_be_read_is_logged(int readable)
    {
        ModuleBuilder module = AssemblyBuilder.DefineDynamicAssembly(new("Ungenerated"), AssemblyBuilderAccess.Run)
            .DefineDynamicModule("Ungenerated");
        TypeBuilder type = module.DefineType("Ungenerated", TypeAttributes.Public);
        Type mark = typeof(GenerateSerializerAttribute);
        type.SetCustomAttribute(new(mark.GetConstructor([])!, [],
            [mark.GetProperty(nameof(GenerateFieldIds))!], [GenerateFieldIds.PublicProperties]));
        FieldBuilder first = type.DefineField("<Count>k__BackingField", typeof(int), FieldAttributes.Private);
        type.DefineField("<Total>k__BackingField", typeof(int), FieldAttributes.Private);
        Type made = type.CreateType();
        TypeBuilder codec = module.DefineType("OrleansCodeGen.Codec");
        MethodBuilder write =
            codec.DefineMethod("WriteField", MethodAttributes.Static, null, [typeof(int), typeof(int)]);
        write.GetILGenerator().Emit(OpCodes.Ret);
        ILGenerator code = codec.DefineMethod("Serialize", MethodAttributes.Public, null, [made]).GetILGenerator();
        for (int i = 0; i < readable; i++)
        {
            code.Emit(OpCodes.Ldc_I4_7);
            code.Emit(OpCodes.Ldarg_1);
            code.Emit(OpCodes.Ldfld, first);
            code.Emit(OpCodes.Call, write);
        }
        code.Emit(OpCodes.Ret);
        codec.CreateType();

        _silo.Write(new Numbered(1));
        _silo.Json.Codecs.Classes.Add(made);

        Assert.Equal(readable, MemberIds.Of(made).Length);
        Assert.Contains("The ids of Ungenerated cannot all be read", Assert.Single(_silo.Warnings));
    }

    [Fact]
    public async Task A_parameter_that_has_moved_keeps_the_value_with_its_name()
    {
        await SaveParametersAsync(typeof(Cell), (0, "Gone"), (1, "X"), (2, "Y"));
        Cell read = await ReadAsync<Cell>("""{"Gone":9,"X":1,"Y":2}""", holder: this);
        Assert.Equal(new Cell(1, 2), read);
        Assert.Contains("\"Gone\":9", _silo.Json.SerializeFor(this, read).ToString());
    }

    [Fact]
    public void The_rows_of_a_record_have_the_ids_of_its_parameters_and_not_their_positions()
    {
        Assert.Equal(["Cell(): 0 X, 1 Y", "Cell: ", "Numbered(): 2 Balance", "Numbered: "],
            RowsOf<Cell>().Concat(RowsOf<Numbered>()));

        IEnumerable<string> RowsOf<T>() => ClassRow.Of(_silo.Json.Codecs.Classes.ContractOf(typeof(T))!).Select(row =>
            $"{row.Class.Split('.', '+')[^1]}: "
            + string.Join(", ", row.Names.Where(one => one.Name[0] != '$').Select(one => $"{one.Id} {one.Name}")));
    }

    [Fact]
    public void Ids_are_those_that_Orleans_has_generated()
    {
        Assert.Equal(
            [new(1, "Second", true), new(300, "First", true), new(0, "Body")], GeneratedIds.Of(typeof(Sparse<>)));
        Assert.Equal([new(unchecked((int)2866756706), "_k")], MemberIds.Of(typeof(Hashed)));
    }

    [Fact]
    public async Task A_setter_whose_name_had_an_id_carries_the_old_value_over()
    {
        await SaveOtherAsync(typeof(AssignedMemberTests.Rounded), (5, "Euros"));
        Assert.Equal(300, (await ReadAsync<AssignedMemberTests.Rounded>("""{"Cents":1,"Euros":3}""")).Cents);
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

    [Theory]
    [InlineData("""{"Count":0}""", 0)]
    [InlineData("""{"Count":3,"$defaults":"Count"}""", 3)]
    public async Task An_edit_by_hand_takes_effect_under_a_former_name(string edited, int number)
    {
        await SaveOtherAsync(typeof(Box<>), (1, "Count"));
        await ReadAsync<Box<int>>(edited);
        byte[] stored = EditedDefaults.Fix(_silo.Json.Codecs, Encoding.UTF8.GetBytes(edited), typeof(Box<int>))!;
        Assert.Equal(number, (await ReadAsync<Box<int>>(Encoding.UTF8.GetString(stored))).Number);
    }

    [Fact]
    public async Task A_name_that_gets_another_id_is_logged()
    {
        await SaveOtherAsync(typeof(Box<>), (0, "Value"), (2, "Number"));
        await SaveOwnAsync<Box<int>>();
        Assert.Contains(".Number' had another id", Assert.Single(_silo.Warnings));
    }

    [Fact]
    public async Task A_save_of_the_names_that_was_cancelled_runs_again()
    {
        var store = new InterceptedStore(cluster.Store) { Before = _ => Task.FromCanceled(new(canceled: true)) };
        var silo = new JsonSilo(cluster.Silo) { Store = store };
        silo.Write(new Cell(1, 2));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => silo.Json.Codecs.Names.SaveAsync(default));
        store.Before = _ => Task.CompletedTask;
        await silo.Json.Codecs.Names.SaveAsync(default);
        Assert.NotEmpty((await silo.Json.Codecs.Names.ReadAsync(new($"{typeof(Cell).FullName}()", []), default)).Names);
    }

    [Fact]
    public async Task Concurrent_writers_share_one_save_of_the_names()
    {
        (var gate, int commits) = (new TaskCompletionSource(), 0);
        var store = new InterceptedStore(cluster.Store)
        {
            Before = _ => gate.Task,
            BeforeCommit = _ => Interlocked.Increment(ref commits),
        };
        var silo = new JsonSilo(cluster.Silo) { Store = store };
        silo.Write(new Cell(1, 2));
        Task[] saves = [.. Enumerable.Range(0, 20).Select(_ => silo.Json.Codecs.Names.SaveAsync(default))];
        gate.SetResult();
        await Task.WhenAll(saves);
        // The rows have the class's log, the ids of its parameters, and the types of its members.
        Assert.Equal(3, commits);
    }

    [Fact]
    public async Task Json_NET_reads_neither_a_getter_that_a_rename_left_behind_nor_an_outdated_default()
    {
        await SaveOtherAsync(typeof(Demanding), (0, "FullName"));
        Demanding read = await ReadAsync<Demanding>("""{"FullName":"Ada King","Sum":3,"Name":"Ada","$defaults":"Sum"}""");
        Assert.Equal(("Ada King", 3), (read.Name, read.Sum));
    }

    [Fact]
    public async Task A_member_whose_id_has_got_another_type_fails_the_read_unless_it_is_declared_as_removed()
    {
        await SaveOtherAsync(typeof(Reusing), (1, "Label"), (1, "Note"), (2, "Gone"));
        var refusal = await Assert.ThrowsAnyAsync<JsonException>(() => ReadAsync<Reusing>("""{"Note":"x"}"""));
        Assert.Matches(@"'Note'.*\[RemovedMembers\]", refusal.Message);
        for (int i = 0; i < 2; i++) Assert.Equal(7, (await ReadAsync<Reusing>("""{"Label":"x","Gone":1}""")).Number);
        Assert.Contains("'Label'", Assert.Single(_silo.Warnings));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_renamed_member_is_not_dropped_for_a_number_that_does_not_fit(bool hasOwnResolver)
    {
        var silo = new JsonSilo(
            cluster.Silo, settings => settings.ContractResolver = hasOwnResolver ? new OwnResolver() : null, _silo.Service);
        await SaveOtherAsync(typeof(Box<>), (0, "Price"));
        Refused<int>("19.99");
        Refused<int>("3000000000");
        Refused<long>("\"NaN\"");
        Refused<Dictionary<int, int>>("""{"3000000000":1}""");
        Refused<decimal>("-Infinity");
        Refused<ChangedTypeTests.Lenient>("""{"Errors":1,"Amount":19.99}""");
        Refused<List<int>>("[1,19.99]");
        Refused<List<long>>("[1,19.99]");

        void Refused<T>(string value) => Assert.Contains("does not fit",
            Assert.ThrowsAny<JsonSerializationException>(() => silo.Read<Box<T>>($$"""{"Price":{{value}}}""")).Message);
    }

    [Fact]
    public async Task An_error_handler_can_refuse_the_loss_of_a_renamed_number()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.Error = (_, _) => { }, _silo.Service);
        await SaveOtherAsync(typeof(Box<>), (0, "Price"));
        Assert.Contains("does not fit", Assert.ThrowsAny<JsonException>(() => silo.Read<Box<int>>("""{"Price":19.99}""")).Message);
    }

    [Fact]
    public async Task A_renamed_member_keeps_a_value_that_standard_JSON_lacks()
    {
        await SaveOtherAsync(typeof(Box<>), (0, "Price"));
        Assert.Equal(double.NegativeInfinity, _silo.Read<Box<double>>("""{"Price":-Infinity}""").Value);
        Assert.Equal([double.NaN, "NaN"], _silo.Read<Box<object[]>>("""{"Price":[NaN,"NaN"]}""").Value!);
    }

    [Fact]
    public async Task A_write_stores_the_names_first_and_keeps_those_of_other_builds()
    {
        string service = cluster.Silo.GetCluster().ServiceId;
        byte[] key = ProviderKeys.Encode($"{ProviderKeys.Prefix("classes", service)}renamed-once");
        await cluster.Store.PutAsync(key, new ClassRow("", [(0, "Before")]).Encode());
        await cluster.Silo.GetRequiredService<IGrainStorage>()
            .WriteStateAsync("s", GrainId.Create("renamed", "1"), new GrainState<Renamed>(new()));
        Assert.Equal([(0, "Before"), (0, "After"), (0, ClassRow.Zero), (ClassRow.OwnName, typeof(Renamed).FullName!)],
            ClassRow.Decode("", key, (await cluster.Store.GetAsync(key))!.Value).Names);
    }

    [Fact]
    public async Task The_names_of_declared_states_are_stored_without_a_write_unless_the_service_has_no_state()
    {
        byte[] key = ProviderKeys.Encode(ProviderKeys.Prefix("classes", _silo.Service) + typeof(Untouched).FullName);
        var job =
            new MemberNamesJob(Microsoft.Extensions.Options.Options.Create(Common.OptionLookups.GetCluster(_silo)),
            new(_silo), new(_silo), new(_silo), new(_silo), new(_silo));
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

    [Fact]
    public async Task A_value_that_only_equals_the_default_follows_its_member()
    {
        await SaveOtherAsync(typeof(Box<>), (0, "Price"));
        string json = _silo.Write(new Box<decimal> { Value = 0.00m }).Replace("Value", "Price", StringComparison.Ordinal);
        Assert.Equal(2, (await ReadAsync<Box<decimal>>(json)).Value.Scale);
    }

    [Fact]
    public async Task With_an_own_resolver_a_renamed_member_keeps_its_value_and_one_that_is_dropped_is_logged()
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.ContractResolver = new OwnResolver(), _silo.Service);
        await SaveOtherAsync(typeof(Box<>), (0, "Content"), (1, "Count"));
        await SaveOtherAsync(typeof(Cell), (-1, "Column"));
        const string Json = """{"Content":{"a":[{"Column":1,"Y":2,"Z":3}]},"Number":4,"Count":5}""";
        for (int i = 0; i < 2; i++)
        {
            var read = silo.Read<Box<Dictionary<string, Cell[]>>>(Json);
            Assert.Equal((new Cell(1, 2), 4), (read.Value!["a"][0], read.Number));
        }
        Assert.Contains("'Count'", Assert.Single(silo.Warnings));
    }

    [Fact]
    public async Task A_class_that_Json_NET_handles_keeps_its_renamed_members_and_those_of_its_parts()
    {
        await SaveOtherAsync(typeof(Demanding), (0, "Before"), (2, "Total"));
        await SaveOtherAsync(typeof(Box<>), (0, "Content"));
        Demanding read = await ReadAsync<Demanding>("""{"Before":"a","Part":{"Content":3,"Gone":1},"$defaults":"Total"}""");
        Assert.Equal(("a", 3, 0), (read.Name, read.Part!.Value, read.Sum));
        Assert.Contains("\"Gone\":1", _silo.Write(read));
    }

    [Fact]
    public async Task A_class_that_Json_NET_handles_drops_only_a_removed_member_whose_id_has_got_another_type()
    {
        await SaveOtherAsync(typeof(Demanding), (2, "Label"), (2, "Note"));
        await Assert.ThrowsAnyAsync<JsonException>(() => ReadAsync<Demanding>("""{"Name":"a","Note":"x"}"""));
        Assert.Equal(9, (await ReadAsync<Demanding>("""{"Name":"a","Label":"x"}""")).Sum);
        Assert.Contains("'Label'", Assert.Single(_silo.Warnings));
    }

    [Fact]
    public async Task Extension_data_takes_any_number_of_unknown_members_but_no_renamed_one()
    {
        await SaveOtherAsync(typeof(Open), (0, "Before"));
        Open read = await ReadAsync<Open>($"{{{string.Concat(Enumerable.Range(0, 1100).Select(n => $"\"m{n}\":1,"))}\"Before\":2}}");
        Assert.Equal((2, 1100), (read.After, read.Others.Count));
        Assert.Empty(_silo.Warnings);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_by_Json_NET_stores_the_names_of_all_classes_in_the_state(bool hasOwnResolver)
    {
        var silo = new JsonSilo(cluster.Silo, settings => settings.ContractResolver = hasOwnResolver ? new OwnResolver() : null);
        silo.Write(new Demanding { Part = new() });
        await silo.Json.Codecs.Names.SaveAsync(default);
        // Each of the two classes has its ids and its log.
        Assert.Equal(4, await cluster.Store.CountAsync(KeyRange.Prefix(ProviderKeys.Prefix("classes", silo.Service))));
    }

    private async Task<T> ReadAsync<T>(string json, object? holder = null) =>
        (await _silo.Json.DeserializeAsync<T>(new BinaryData(json), default, holder))!;

    private Task SaveOwnAsync<T>() where T : new()
    {
        _silo.Write(new T());
        return _silo.Json.Codecs.Names.SaveAsync(default);
    }

    private Task SaveOtherAsync(Type type, params (int, string)[] names) => SaveOtherAsync(type.FullName!, names);

    private Task SaveParametersAsync(Type type, params (int, string)[] names) =>
        SaveOtherAsync(type.FullName + ClassRow.Parameters, names);

    private Task SaveOtherAsync(string row, (int, string)[] names)
    {
        MemberNames other = new JsonSilo(cluster.Silo, service: _silo.Service).Json.Codecs.Names;
        other.Add(new ClassRow(row, names));
        return other.SaveAsync(default);
    }

    [GenerateSerializer]
    public sealed record Numbered([Id(2)] decimal Balance);

    [GenerateSerializer, OmitDefaultMemberValues]
    public record struct Sparse<T>([Id(300)] int First, List<T> Second)
    {
        [Id(0)] public string? Body { get; set; }
    }

    [GenerateSerializer(GenerateFieldIds = GenerateFieldIds.PublicProperties)]
    public sealed class Hashed(int k)
    {
        private readonly int _k = k;

        public int K => _k;
    }

    [GenerateSerializer, Alias("renamed-once")]
    public sealed class Renamed
    {
        [Id(0)] public int After { get; set; }
    }

    [GenerateSerializer, RemovedMembers("Label")]
    public sealed class Reusing
    {
        [Id(1)] public int Number { get; set; } = 7;
    }

    [GenerateSerializer, RemovedMembers("Label")]
    public sealed class Demanding
    {
        [Id(0), JsonProperty(Required = Required.Always)] public string Name { get; set; } = "";

        [Id(1)] public Box<int>? Part { get; set; }

        [Id(2)] public int Sum { get; set; } = 9;
    }

    [GenerateSerializer]
    public sealed class Open
    {
        [Id(0)] public int After { get; set; }

        [Id(1), JsonExtensionData] public Dictionary<string, object> Others { get; } = [];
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

    private sealed class OwnResolver : DefaultContractResolver;
}
