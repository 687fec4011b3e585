using System.IO.Pipelines;
using Orleans.Raft.Core;
using Orleans.Raft.Fuzz;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the parts of a direct link, without sockets.</summary>
public sealed class LinkPartTests
{
    private readonly VirtualTime _time = new();

    [Fact]
    public void A_link_is_used_from_its_first_echo_until_a_ping_is_overdue()
    {
        var pulse = new LinkPulse(_time);
        uint first = pulse.TakePing()!.Value;
        Assert.Null(pulse.TakePing());
        Assert.False(pulse.IsAlive);
        pulse.NoteEcho(first);
        _time.Advance(TimeSpan.FromHours(1));
        Assert.True(pulse.IsAlive);

        List<uint> pings = [];
        for (TimeSpan waited = TimeSpan.Zero; waited <= LinkPulse.EchoLimit; waited += LinkPulse.PingPeriod)
        {
            Assert.True(pulse.IsAlive);
            pings.Add(pulse.TakePing()!.Value);
            _time.Advance(LinkPulse.PingPeriod);
        }
        Assert.False(pulse.IsAlive);
        pulse.NoteEcho(first);
        Assert.False(pulse.IsAlive);
        pulse.NoteEcho(pings[^2]);
        Assert.True(pulse.IsAlive);
        pulse.Reset();
        Assert.False(pulse.IsAlive);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Messages_of_any_size_arrive_whole_however_the_stream_is_cut(int seed)
    {
        var random = new Random(seed);
        byte[][] bodies = [.. Enumerable.Range(0, 40).Select(_ => new byte[random.Next(1 << random.Next(23))])];
        var sent = new ByteBuffer();
        foreach ((int number, byte[] body) in bodies.Index())
        {
            random.NextBytes(body);
            LinkMessage.Write(sent, LinkMessageKind.Frame, (uint)number, [], body);
        }
        var reader = new LinkReader(new CutStream(sent.ToArray(), random));
        uint count = 0;
        while (reader.Fill())
        {
            for (; reader.TryRead(out LinkMessage message); count++)
                Assert.True(message.Number == count && message.Body.SequenceEqual(bodies[count]), $"message {count}");
        }
        Assert.Equal(bodies.Length, (int)count);
    }

    [Fact]
    public void A_request_and_its_reply_keep_all_their_parts()
    {
        var request = new GroupRequest(RequestKind.LeaseRead, new byte[] { 1, 2 });
        (GroupId group, GroupRequest read) =
            LinkMessage.Of(Encode(LinkMessageKind.Request, LinkMessage.StartOf(new GroupId(7), request), [1, 2])).ReadRequest();
        Assert.Equal((new GroupId(7), request.Kind, "0102"), (group, read.Kind, Convert.ToHexString(read.Batch.Span)));

        GroupReply[] replies =
            [GroupReply.Of(GroupReplyStatus.Answered), GroupReply.Of(GroupReplyStatus.Busy, new("silo-2"), "größer")];
        foreach (GroupReply reply in replies)
        {
            GroupReply back = LinkMessage.Of(Encode(LinkMessageKind.Reply, LinkMessage.StartOf(reply), [9])).ReadReply();
            Assert.Equal([9], back.Answers.ToArray());
            Assert.Equal(reply, back with { Answers = default });
        }
    }

    [Fact]
    public void A_connection_that_takes_nothing_holds_up_senders_of_frames_and_is_closed_at_its_limit()
    {
        using var writer = new LinkWriter(new Pipe().Writer.AsStream(leaveOpen: true), new DeterministicScheduler());
        byte[] frame = new byte[LinkWriter.UsualBytes];
        Assert.True(writer.TryWrite(LinkMessageKind.Frame, 0, [], frame) && writer.CaughtUp.IsCompleted);
        Assert.True(writer.TryWrite(LinkMessageKind.Frame, 0, [], frame));
        Task caughtUp = writer.CaughtUp;
        Assert.False(caughtUp.IsCompleted);
        int replies = Enumerable.Range(0, 100).Count(_ => writer.TryWrite(LinkMessageKind.Reply, 0, [], frame));
        Assert.Equal((LinkWriter.MostWaitingBytes / frame.Length) - 1, replies);
        Assert.True(caughtUp.IsCompleted);
    }

    [Fact]
    public void A_busy_cluster_keeps_a_link_whose_echo_is_late_but_not_for_ever()
    {
        var pulse = new LinkPulse(_time, isBusy: () => true);
        pulse.NoteEcho(pulse.TakePing()!.Value);
        _time.Advance(LinkPulse.PingPeriod);
        Assert.NotNull(pulse.TakePing());
        _time.Advance(LinkPulse.BusyEchoLimit);
        Assert.True(pulse.IsAlive);
        _time.Advance(LinkPulse.PingPeriod);
        Assert.False(pulse.IsAlive);
    }

    [Fact]
    public async Task Messages_keep_their_order_while_writes_move_between_the_pool_and_threads_of_their_own()
    {
        const int Count = 2000;
        var pipe = new Pipe();
        var random = new Random(1);
        using var writer = new LinkWriter(pipe.Writer.AsStream(), TaskScheduler.Default, isPoolLate: () => random.Next(2) == 0);
        Task<List<uint>> reading = Task.Factory.StartNew(() =>
        {
            var reader = new LinkReader(pipe.Reader.AsStream());
            List<uint> numbers = [];
            while (numbers.Count < Count && reader.Fill())
                while (reader.TryRead(out LinkMessage message)) numbers.Add(message.Number);
            return numbers;
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        for (uint number = 0; number < Count; number++)
        {
            Assert.True(writer.TryWrite(LinkMessageKind.Frame, number, [], new byte[10_000]));
            await writer.CaughtUp;
        }
        Assert.Equal(Enumerable.Range(0, Count).Select(number => (uint)number), await reading);
    }

    [Fact]
    public void No_bytes_crash_or_hang_the_reader()
    {
        using var watch = new HangWatch(hanging => Environment.FailFast($"Input {hanging.Number} does not end."));
        FuzzResult result = FuzzRun.Run(new MessagesTarget(), seed: 1, 0, Effort.Of(2_000, thorough: 20_000), watch);
        Assert.True(result is { Finding: null, Accepted: > 0, Refused: > 0 }, $"{result} {result.Finding}");
    }

    private static byte[] Encode(LinkMessageKind kind, ReadOnlySpan<byte> start, ReadOnlySpan<byte> rest)
    {
        var bytes = new ByteBuffer();
        LinkMessage.Write(bytes, kind, number: 1, start, rest);
        return bytes.ToArray();
    }

    private sealed class CutStream(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) =>
            base.Read(buffer[..Math.Min(buffer.Length, 1 + random.Next(1 << random.Next(20)))]);
    }

    private sealed class MessagesTarget : FuzzTarget
    {
        public override string Name => "link-messages";

        public override byte[] Generate(FuzzRandom random) =>
        [
            .. Encode(LinkMessageKind.Request, LinkMessage.StartOf(new GroupId(1), new(RequestKind.Write, default)),
                new byte[random.Below(30)]),
            .. Encode(LinkMessageKind.Reply,
                LinkMessage.StartOf(GroupReply.Of(GroupReplyStatus.NotLeader, new("silo-1"), "why")), []),
        ];

        public override Reading Read(byte[] input)
        {
            var reader = new LinkReader(new MemoryStream(input));
            try
            {
                while (reader.Fill())
                {
                    while (reader.TryRead(out LinkMessage message))
                    {
                        if (message.Kind == LinkMessageKind.Request) message.ReadRequest();
                        if (message.Kind == LinkMessageKind.Reply) message.ReadReply();
                    }
                }
                return new Reading(true);
            }
            catch (InvalidDataException)
            {
                return new Reading(false);
            }
        }

        public override long AllocationBound(int inputLength) => (1 << 20) + (20L * inputLength);

        public override string Replay(ulong seed, long number) =>
            $"dotnet test Tests/Orleans.Tests -c Release --filter {nameof(LinkPartTests)}";
    }
}
