using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Rare forms, as 0.6.0 and 0.7.0 have stored them. Never change a sample.</summary>
[Collection(nameof(SharedCluster))]
public sealed class FrozenFormTests(SharedCluster cluster)
{
    private const string Shaped = """{"$id":"1","$type":"Orleans.Raft.Providers.Tests.Shapes.Widened, Orleans.Raft.Providers.Tests","Count":5,"Tag":3,"$exact":[["",1436383107,"Value","MAHoOZrRkU9ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuU2hhcGVzLldpZGVuZWQsT3JsZWFucy5SYWZ0LlByb3ZpZGVycy5UZXN0cwAVCQMN4A==","Shape","tIb28pbE6RzDHlThCRshqQ=="]]}""";
    private const string ShapedBinary = """{"$type":"$binary","$value":"MAGoRRPul09ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuU2hhcGVzLlVucmVhZGFibGUsT3JsZWFucy5SYWZ0LlByb3ZpZGVycy5UZXN0cwAV4A==","$shape":"cO3wpZbE6Rw="}""";

    // These three have copies that only 0.4.0 has read.
    private const string CopiesBesideJson = """{"$type":"Orleans.Raft.Providers.Tests.ExactValueTests+Picky[], Orleans.Raft.Providers.Tests","$values":[{"$type":"$binary","$value":"MAG7Zhtzn09ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuRXhhY3RWYWx1ZVRlc3RzK1BpY2t5LE9ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMABeA=","$json":{"$id":"1","$type":"Orleans.Raft.Providers.Tests.ExactValueTests+Picky, Orleans.Raft.Providers.Tests","Count":1}},{"$type":"$binary","$value":"MAG7Zhtzn09ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuRXhhY3RWYWx1ZVRlc3RzK1BpY2t5LE9ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMABeA=","$json":{"$ref":"1"}}]}""";
    private const string CopyInExact = """{"$id":"1","$type":"Orleans.Raft.Providers.Tests.ExactValueTests+Odd, Orleans.Raft.Providers.Tests","Value":1.5,"$defaults":"$null,Other","$exact":[["/Value",1285643043,"Value","SBshAAABAAAAAAAPAAAAAAAAAA=="],["",3154966349,"Value","MAEWHb1Um09ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuRXhhY3RWYWx1ZVRlc3RzK09kZCxPcmxlYW5zLlJhZnQuUHJvdmlkZXJzLlRlc3RzSBshAAABAAAAAAAPAAAAAAAAAMEB4A==","0.4.0"]]}""";
    private const string CopyOfDictionary = """{"$type":"$binary","$value":"MAEa3guXdVN5c3RlbS5Db2xsZWN0aW9ucy5HZW5lcmljLkRpY3Rpb25hcnlgMltbc3RyaW5nXSxbb2JqZWN0XV0BA0ELY291bnQIAw3g","$json":{"$id":"1","$type":"System.Collections.Generic.Dictionary`2[[System.String, System.Private.CoreLib],[System.Object, System.Private.CoreLib]], System.Private.CoreLib","count":3},"$exact":[["/$json/count",3198646781,"Value","CAMN"]]}""";

    private readonly JsonSilo _silo = new(cluster.Silo);

    [Fact]
    public void A_list_with_exact_values_opens() => Assert.Equal([1.5m], _silo.Read<object[]>(
        """{"$type":"System.Object[], System.Private.CoreLib","$values":[1.5],"$exact":[["/$values/0",1285643043,"Value","SBshAAABAAAAAAAPAAAAAAAAAA=="]]}"""));

    [Fact]
    public void A_scalar_with_an_exact_value_opens() => Assert.Equal(1.5m, _silo.Read<object>(
        """{"$type":"$binary","$value":"","$json":1.5,"$exact":[["/$json",1285643043,"Value","SBshAAABAAAAAAAPAAAAAAAAAA=="]]}"""));

    [Fact]
    public void Half_a_surrogate_pair_opens() => Assert.Equal("a😀"[..2], _silo.Read<object>(
        $$"""{"$type":"$binary","$value":"","$json":"a{{'\ufffd'}}","$exact":[["/$json",3118359855,"Text","YQA92A==","0.6.0"]]}"""));

    [Fact]
    public void An_enum_in_an_object_opens() => Assert.Equal([Color.Red], _silo.Read<List<object>>(
        """{"$type":"System.Collections.Generic.List`1[[System.Object, System.Private.CoreLib]], System.Private.CoreLib","$values":[1],"$exact":[["/$values/0",1604061450,"Value","CBUD","Enum","Orleans.Raft.Providers.Tests.Shapes.Color, Orleans.Raft.Providers.Tests"]]}"""));

    [Fact]
    public void A_copy_with_a_shape_opens()
    {
        Assert.Equal(3, _silo.Read<Widened>(Shaped).Tag);
        Assert.Equal(5, _silo.Read<Unreadable>(ShapedBinary).Count);
    }

    [Fact]
    public void A_state_with_copies_for_a_rollback_opens()
    {
        ExactValueTests.Picky[] shared = _silo.Read<ExactValueTests.Picky[]>(CopiesBesideJson);
        Assert.Equal(1, shared[0].Count);
        Assert.Same(shared[0], shared[1]);
        Assert.Equal(1.5m, _silo.Read<ExactValueTests.Odd>(CopyInExact).Value);
        Assert.Equal(3, _silo.Read<Dictionary<string, object>>(CopyOfDictionary)["count"]);
    }

    [Fact]
    public void An_edit_by_hand_removes_the_copies_for_a_rollback()
    {
        string edited = Edit<ExactValueTests.Picky[]>(CopiesBesideJson, "\"Count\":1", "\"Count\":2");
        Assert.Equal([2, 2], _silo.Read<ExactValueTests.Picky[]>(edited).Select(one => one.Count));
        Assert.DoesNotContain("MAG7", edited);

        edited = Edit<ExactValueTests.Odd>(CopyInExact, "1.5", "2.5");
        Assert.Equal(2.5m, _silo.Read<ExactValueTests.Odd>(edited).Value);
        Assert.DoesNotContain("MAEW", edited);

        string Edit<T>(string stored, string from, string to) => new BinaryData(EditedDefaults.Fix(
            _silo.Json.Codecs, new BinaryData(stored.Replace(from, to)), typeof(T), new BinaryData(stored))!).ToString();
    }

    /// <summary>Both shapes have another checksum for the type of Count. A reader that no longer finds the member in
    /// a shape would open them.</summary>
    [Fact]
    public void A_copy_whose_shape_has_another_type_is_refused()
    {
        Assert.Throws<InvalidDataException>(() => _silo.Read<Widened>(Shaped.Replace("tIb28pbE", "tIb28pbF")));
        Assert.Throws<InvalidDataException>(() => _silo.Read<Unreadable>(ShapedBinary.Replace("cO3wpZbE", "cO3wpZbF")));
    }

    /// <summary>The row says that the parameters 0 and 1 were called A and B.</summary>
    [Fact]
    public async Task The_row_of_the_parameters_opens()
    {
        await cluster.Silo.GetRequiredService<IKeyValueStore>().ForProviders().PutAsync(
            ProviderKeys.Encode($"~orleans/classes/{_silo.Service}/Orleans.Raft.Providers.Tests.Shapes.Cell%28%29"),
            Convert.FromHexString("01040000000001410000000005247A65726F0100000001420100000005247A65726F"));
        Assert.Equal(new Cell(1, 2), await _silo.Json.DeserializeAsync<Cell>("""{"B":2,"A":1}"""u8.ToArray(), default));
    }
}
