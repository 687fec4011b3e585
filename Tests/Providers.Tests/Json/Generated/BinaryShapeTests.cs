using Newtonsoft.Json;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Reads a state that was kept in Orleans' binary format, after its class has changed.</summary>
[Collection(nameof(SharedCluster))]
public sealed class BinaryShapeTests(SharedCluster cluster)
{
    [Fact]
    public void A_binary_copy_of_the_state_is_not_misread_after_a_member_has_changed_its_type()
    {
        const string Source = """
            [Immutable, GenerateSerializer] public sealed class Order
            {
                [Id(0)] public object Tag { get; set; } = 3;
                [Id(1)] public int Count { get; set; } = 5;
            }
            """;
        string name = $"Shapes{Guid.NewGuid():N}";
        (JsonSilo first, Type type) = Build(Source);
        string stored = first.Write(Activator.CreateInstance(type));

        Assert.Equal((object?[])[3, 5L, 0], Read(Source.Replace("int Count { get; set; } = 5;",
            "long Total { get; set; } [Id(2)] public int Added { get; set; }")));
        Assert.StartsWith("'Order.Count' cannot be read, because its type has changed",
            Assert.Throws<InvalidDataException>(() => Read(Source.Replace("int Count", "decimal Count"))).Message);

        (JsonSilo, Type) Build(string source)
        {
            var release = new Release(
                name, [source], cluster.Silo, settings => settings.Formatting = Formatting.Indented);
            return (release.Silo, release.ResolveType("Order"));
        }

        object?[] Read(string source)
        {
            (JsonSilo silo, Type order) = Build(source);
            object read = silo.Read<object>(stored);
            return [.. order.GetProperties().Select(member => member.GetValue(read))];
        }
    }
}
