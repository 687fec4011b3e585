using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

[Collection(nameof(SharedCluster))]
public sealed class SerializerChangeTests(SharedCluster cluster)
{
    private IGrainStorageSerializer Json =>
        cluster.Silo.GetRequiredKeyedService<IGrainStorageSerializer>(OrleansRaftStateOptions.JsonSerializerKey);

    [Fact]
    public void JSON_and_the_binary_serializer_read_each_others_states()
    {
        for (int seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            Check(seed);
            Check(random.NextInt64() >> random.Next(64));
            Check(random.NextDouble());
            Check(seed % 2 == 0);
            Check($"{seed}");
            Check(random.GetItems([0, 8, 32], seed));
            Check(random.GetItems<byte>(" 08"u8, seed));
            Check(seed == 0 ? null : new User { Age = seed, Email = "8" });
            Check<object>(new User { Age = seed });
        }
    }

    [Fact]
    public void An_application_names_the_former_serializer_of_any_other()
    {
        var options = new OrleansRaftGrainStorageOptions
        {
            GrainStorageSerializer = new MarkedJson(),
            FormerSerializerOf = stored => stored.Span[0] == MarkedJson.Mark ? null : Json,
        };
        List<int> state = [1, 2];
        Assert.Equal(state, options.Deserialize<List<int>>(Json.Serialize(state)));
        Assert.Equal(state, options.Deserialize<List<int>>(new MarkedJson().Serialize(state)));
    }

    private void Check<T>(T state)
    {
        IGrainStorageSerializer[] both =
            [Json, new OrleansGrainStorageSerializer(cluster.Silo.GetRequiredService<Serializer>())];
        foreach (IGrainStorageSerializer present in both)
        {
            var options = new OrleansRaftGrainStorageOptions
            {
                GrainStorageSerializer = present,
                FormerSerializerOf = FormerSerializers.Of(present, cluster.Silo),
            };
            foreach (IGrainStorageSerializer writer in both)
                Assert.Equal(state, options.Deserialize<T>(writer.Serialize(state)));
        }
    }

    private sealed class MarkedJson : IGrainStorageSerializer
    {
        public const byte Mark = 1;

        public BinaryData Serialize<T>(T? input) => new((byte[])[Mark, .. JsonSerializer.SerializeToUtf8Bytes(input)]);

        public T? Deserialize<T>(BinaryData input) => JsonSerializer.Deserialize<T>(input.ToMemory().Span[1..]);
    }
}
