using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Routing;

/// <summary>Tests how the kinds of requests travel. Silos and clients of 0.8.0 send and expect these bytes.</summary>
public sealed class RequestKindTests
{
    private static readonly SessionId Session = new(1);

    [Fact]
    public void A_request_that_shares_the_byte_of_a_watch_arrives_with_its_own_kind()
    {
        (GroupRequest Request, RequestKind Kind, string Batch)[] all =
        [
            (new(RequestKind.Watch, (byte[])[2, 0]), RequestKind.Watch, "0200"),
            (new(RequestKind.Watch, default), RequestKind.Watch, ""),
            (CountAheadRequest.Encode([7]), RequestKind.CountAhead, "8007"),
            (new RoomRequest(Session, Bytes: 2).Encode(), RequestKind.AskForRoom, "810102000000"),
            (BacklogNotice.Request, RequestKind.ReportBacklog, "82"),
            (new LockWaitRequest(new LockTicket(Session, 2)).Encode(), RequestKind.WaitForLock, "83010200000000"),
        ];
        foreach ((GroupRequest request, RequestKind kind, string batch) in all)
        {
            Assert.Equal((kind, 5, batch), (request.Kind, request.WireKind, Convert.ToHexString(request.Batch.Span)));
            Assert.Equal(request, GroupRequest.FromWire(request.WireKind, request.Batch));
            Assert.Equal(request, GroupRequest.FromWire((byte)kind, request.Batch));
            Assert.Equal(kind != RequestKind.ReportBacklog, request.IsLongPoll);
        }
    }

    [Fact]
    public void Only_the_batch_of_a_watch_can_name_another_kind_and_no_unknown_byte_becomes_a_known_kind()
    {
        for (int kind = 0; kind <= byte.MaxValue; kind++)
        {
            for (int first = 0; first <= byte.MaxValue; first++)
            {
                var request = GroupRequest.FromWire((byte)kind, (byte[])[(byte)first]);
                bool isShared = kind is >= 0x80 and <= 0x83 && first == kind;
                int wire = isShared ? 5 : kind > 8 ? 255 : kind;
                int expected = isShared ? kind : kind == 5 && first is >= 0x80 and <= 0x83 ? first : wire;
                Assert.Equal((expected, wire), ((int)request.Kind, (int)request.WireKind));
            }
        }
    }

    [Theory]
    [InlineData(5, "80")]
    [InlineData(5, "81")]
    [InlineData(5, "8200")]
    [InlineData(5, "83")]
    [InlineData(5, "84")]
    [InlineData(9, "")]
    [InlineData(0x80, "")]
    [InlineData(0x82, "83")]
    [InlineData(0x84, "84")]
    public void A_leader_answers_Malformed_to_a_request_that_it_cannot_read(byte kind, string batch)
    {
        var cluster = StoreCluster.Start();
        cluster.Put(cluster.CreateClient(), "k", "v");
        var request = GroupRequest.FromWire(kind, Convert.FromHexString(batch));
        Assert.Equal(GroupReplyStatus.Malformed, cluster.Execute(cluster.ReplicaOn(cluster.Leader()), request).Status);
    }
}
