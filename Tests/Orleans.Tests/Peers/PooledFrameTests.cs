using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains;
using Orleans.Serialization;

namespace Orleans.Raft.Orleans.Tests;

public sealed class PooledFrameTests : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection()
        .AddSerializer(builder => builder.AddAssembly(typeof(PooledFrame).Assembly)).BuildServiceProvider();

    private Serializer Serializer => _services.GetRequiredService<Serializer>();

    public void Dispose() => _services.Dispose();

    /// <summary>
    /// Orleans numbers the objects that it serializes, and writes the second "node" as a reference to the first. A
    /// frame must take up a number just as an array does, or that reference would differ.
    /// </summary>
    [Fact]
    public void A_pooled_frame_serializes_like_the_byte_array_that_older_silos_send()
    {
        byte[] bytes = new byte[100_000];
        new Random(1).NextBytes(bytes);
        byte[] wire = Serializer.SerializeToArray((bytes, "node", "node"));
        Assert.Equal(wire, Serializer.SerializeToArray((PooledFrame.CopyOf(bytes), "node", "node")));
        (PooledFrame frame, _, string name) = Serializer.Deserialize<(PooledFrame, string, string)>(wire);
        Assert.Equal(bytes, frame.Bytes.ToArray());
        Assert.Equal("node", name);
    }

    [Fact]
    public void A_frame_that_is_sent_again_does_not_read_the_array_it_returned_to_the_pool()
    {
        var frame = PooledFrame.CopyOf([1, 2, 3]);
        Assert.Equal([1, 2, 3], Serializer.Deserialize<byte[]>(Serializer.SerializeToArray(frame)));
        Assert.Empty(Serializer.Deserialize<byte[]>(Serializer.SerializeToArray(frame))!);
    }
}
