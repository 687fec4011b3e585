using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Session;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which client ids and sender ids CallGuard accepts, using an in-memory connection.</summary>
[Collection(nameof(SecuredCluster))]
public sealed class CallGuardTests(SecuredCluster cluster)
{
    private const string Client = "sys.client/0123456789abcdef0123456789abcdef";
    private const int Request = 1 << 16, Response = 2 << 16;

    private readonly Serializer _serializer = cluster.Silos[0].Get<Serializer>();

    [Theory]
    [InlineData(Client, Client, null)]
    [InlineData(Client, $"{Client}+observer", null)]
    [InlineData(Client, "sys.client/hosted-silo", "another sender")]
    [InlineData(Client, "echo/0123456789abcdef0123456789abcdef", "another sender")]
    [InlineData("sys.client/hosted-silo", "sys.client/hosted-silo", "external client")]
    public async Task A_client_may_send_only_under_its_own_random_id(string client, string sender, string? refusal)
    {
        byte[] sent = Encode(GrainId.Parse(client), GrainId.Parse(sender));
        Assert.Equal(refusal is null ? sent : [], await PassAsync(sent, refusal));
    }

    [Fact]
    public async Task A_client_cannot_change_the_cache_of_the_grain_directory()
    {
        const int CacheUpdates = 1 << 7, RequestContext = 1 << 4;
        GrainId client = GrainId.Parse(Client);
        Assert.Empty(await PassAsync(Encode(client, client, Request | CacheUpdates), "the grain directory"));
        Assert.Equal(Encode(client, client),
            await PassAsync(Encode(client, client, Response | CacheUpdates | RequestContext), refusal: null));
    }

    [Fact]
    public void A_held_call_is_refused_after_the_response_timeout_and_a_later_one_passes_when_the_start_ends()
    {
        (VirtualTime time, SiloMessagingOptions limits, ArrayBufferWriter<byte> output) = (new(), new(), new());
        var held = new HeldClientCalls(_serializer, limits, time);
        var starting = new ServingState(StoreSource.Follow, ServingPhase.Starting, "it starts") { WasStandby = true };
        // A request without a body. The byte 1 encodes a length of 0, so its sender and target are empty.
        byte[] request = [.. BitConverter.GetBytes(32L), .. BitConverter.GetBytes(1 << 16), .. Enumerable.Repeat((byte)1, 28)];
        OrleansMessage call = OrleansMessage.Find(new(request), limits)!.Value;
        Assert.True(held.TryAdd(call));
        held.Release(starting, output);
        Assert.Equal((0, limits.ResponseTimeout), (output.WrittenCount, held.TimeLeft));

        time.Advance(limits.ResponseTimeout);
        Assert.True(held.TryAdd(call));
        held.Release(starting, output);
        Assert.Equal(call.Fail(HeldClientCalls.Refusal("it starts"), _serializer), output.WrittenSpan.ToArray());

        output.Clear();
        held.Release(starting with { Phase = ServingPhase.Serving }, output);
        Assert.Equal(request, output.WrittenSpan.ToArray());
    }

    /// <summary>Returns what the guard passes to Orleans, and checks how the connection ends.</summary>
    private async Task<byte[]> PassAsync(byte[] sent, string? refusal)
    {
        var log = new LoggedLines();
        var rules = new AccessRules(new() { AdminToken = SecuredCluster.AdminToken });
        var guard = new CallGuard(new(rules, null, null, null), _serializer, new SiloMessagingOptions(), new(log));
        await using var connection = new DefaultConnectionContext
        {
            Transport = new DuplexPipe(PipeReader.Create(new MemoryStream(sent)), PipeWriter.Create(Stream.Null)),
        };
        using var passed = new MemoryStream();
        Task running =
            guard.RunAsync(new MiddlewarePipeline.Peer(connection),
                () => connection.Transport.Input.CopyToAsync(passed));
        if (refusal is null) await running;
        else await Assert.ThrowsAsync<InvalidDataException>(() => running);
        Assert.Equal(refusal is not null, log.With("Refused", refusal ?? "").Any());
        return passed.ToArray();
    }

    /// <summary>Encodes an Orleans connection preamble, followed by a message without a body.</summary>
    private byte[] Encode(GrainId client, GrainId sender, int flags = Response)
    {
        Type type = OrleansPreamble.Type;
        object preamble = Activator.CreateInstance(type)!;
        type.GetProperty("NodeIdentity")!.SetValue(preamble, client);
        using SerializerSession session = _serializer.SessionPool.GetSession();
        ArrayBufferWriter<byte> first = new(), header = new();
        var writer = Writer.Create(first, session);
        session.CodecProvider.GetCodec(type).WriteField(ref writer, 0, type, preamble);
        writer.Commit();
        writer = Writer.Create(header, session);
        writer.WriteInt32(flags);
        writer.WriteInt64(1);
        IdSpanCodec.WriteRaw(ref writer, sender.Type.Value);
        IdSpanCodec.WriteRaw(ref writer, sender.Key);
        writer.Commit();
        return [.. BitConverter.GetBytes(first.WrittenCount), .. first.WrittenSpan,
            .. BitConverter.GetBytes((long)header.WrittenCount), .. header.WrittenSpan];
    }
}
