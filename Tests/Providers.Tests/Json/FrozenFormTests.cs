using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The forms that 0.6.0 has added, as it stores them. Never change a sample.</summary>
[Collection(nameof(SharedCluster))]
public sealed class FrozenFormTests(SharedCluster cluster)
{
    private const string Shaped = """{"$id":"1","$type":"Orleans.Raft.Providers.Tests.Shapes.Widened, Orleans.Raft.Providers.Tests","Count":5,"Tag":3,"$exact":[["",1436383107,"Value","MAHoOZrRkU9ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuU2hhcGVzLldpZGVuZWQsT3JsZWFucy5SYWZ0LlByb3ZpZGVycy5UZXN0cwAVCQMN4A==","Shape","tIb28pbE6RzDHlThCRshqQ=="]]}""";
    private const string ShapedBinary = """{"$type":"$binary","$value":"MAGoRRPul09ybGVhbnMuUmFmdC5Qcm92aWRlcnMuVGVzdHMuU2hhcGVzLlVucmVhZGFibGUsT3JsZWFucy5SYWZ0LlByb3ZpZGVycy5UZXN0cwAV4A==","$shape":"cO3wpZbE6Rw="}""";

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
        await cluster.Silo.GetRequiredService<IKeyValueStore>().PutAsync(
            ProviderKeys.Encode($"~orleans/classes/{_silo.Service}/Orleans.Raft.Providers.Tests.Shapes.Cell%28%29"),
            Convert.FromHexString("01040000000001410000000005247A65726F0100000001420100000005247A65726F"));
        Assert.Equal(new Cell(1, 2), await _silo.Json.DeserializeAsync<Cell>("""{"B":2,"A":1}"""u8.ToArray(), default));
    }
}
