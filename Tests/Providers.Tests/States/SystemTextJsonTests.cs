using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>An application changes from or to Orleans' System.Text.Json serializer.</summary>
[Collection(nameof(SharedCluster))]
public sealed class SystemTextJsonTests(SharedCluster cluster)
{
    private static readonly Parcel s_parcel = new() { Grams = 7 };

    private IGrainStorageSerializer Json =>
        cluster.Silo.GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey);

    private IGrainStorageSerializer Text => ActivatorUtilities.CreateInstance<SystemTextJsonGrainStorageSerializer>(cluster.Silo);

    private IGrainStorageSerializer Binary => new OrleansGrainStorageSerializer(cluster.Silo.GetRequiredService<Serializer>());

    [Fact]
    public void It_reads_the_states_of_the_default_and_the_binary_serializer()
    {
        foreach (IGrainStorageSerializer writer in new[] { Json, Binary, Text })
        {
            Assert.Equal(s_parcel, Change(writer, Text, s_parcel));
            Assert.Equal([s_parcel], Change<List<Parcel>>(writer, Text, [s_parcel])!);
            Assert.Equal([s_parcel], Change<Parcel[]>(writer, Text, [s_parcel])!);
            Assert.Equal(s_parcel, Change(writer, Text, new Dictionary<string, Parcel> { ["a"] = s_parcel })!["a"]);
            Assert.Equal(7, Change(writer, Text, 7));
        }
    }

    [Fact]
    public void Its_states_are_refused_only_if_the_default_would_drop_a_member()
    {
        foreach (IGrainStorageSerializer reader in new[] { Json, Binary })
        {
            Assert.Contains("'weight_g'", Assert.Throws<InvalidDataException>(() => Change(Text, reader, s_parcel)).Message);
            Assert.Throws<InvalidDataException>(() => Change<List<Parcel>>(Text, reader, [s_parcel]));
            Assert.Equal(8, Change(Text, reader, new User { Age = 8 })!.Age);
        }
        Assert.Equal(s_parcel, Json.Deserialize<Parcel>(new BinaryData("""{"Grams":7}""")));
    }

    private T? Change<T>(IGrainStorageSerializer from, IGrainStorageSerializer to, T state) => new OrleansRaftGrainStorageOptions
    {
        GrainStorageSerializer = to,
        FormerSerializerOf = FormerSerializers.Of(to, cluster.Silo),
    }.Deserialize<T>(from.Serialize(state));

    [GenerateSerializer]
    public sealed record Parcel
    {
        [Id(0), JsonPropertyName("weight_g")]
        public int Grams { get; set; }
    }
}
