using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.State;

namespace Orleans.Raft.KeyValue.Tests.Commands;

/// <summary>Messages and log entries as a release has written them. Never change a sample.</summary>
public sealed class FrozenBytesTests
{
    [Theory]
    [InlineData("x", "0101000000" + "17", AnswerStatus.NotANumber)]
    [InlineData("9223372036854775807", "0101000000" + "18", AnswerStatus.Overflow)]
    internal void A_failed_increment_is_answered_as_in_0_6_0(string value, string sample, AnswerStatus status)
    {
        TestGroup group = new TestGroup().Raised();
        new TestClient(group).Put("k", value);
        var batch = new CommandBatchWriter();
        batch.Add(group.Open(), 1, 1, Convert.FromHexString("0E0001" + "2200016B0100000000000000"));
        Assert.Equal(sample, Convert.ToHexString(group.Apply(batch.ToArray())));
        Assert.Equal(status, Assert.Single(OperationAnswer.ReadAll(Convert.FromHexString(sample))).Status);
    }

    [Theory]
    [InlineData("01000B", false)]
    [InlineData("01000B02", true)]
    public void The_balance_is_asked_for_as_in_0_6_0(string sample, bool withAges)
    {
        var request = new BalanceStatusRequest { WithAges = withAges };
        Assert.Equal(sample, Convert.ToHexString(AdministrationCodec.Encode(request)));
        Assert.True(AdministrationCodec.TryDecodeRequest(Convert.FromHexString(sample),
            out AdministrationRequest read));
        Assert.Equal(request, read);
    }

    [Fact]
    public void The_ages_of_decisions_are_answered_as_in_0_6_0()
    {
        const string Sample = "0100000000" + "020100010161" + "015A000000";
        var balance = new BalanceOverview(IsOn: true, [], ["a"]) { Ages = [TimeSpan.FromSeconds(90)] };
        var answer = new AdministrationAnswer(AdministrationStatus.Done, "") { Balance = balance };
        Assert.Equal(Sample, Convert.ToHexString(AdministrationCodec.Encode(answer)));
        Assert.True(AdministrationCodec.TryDecodeAnswer(Convert.FromHexString(Sample), out AdministrationAnswer read));
        Assert.Equal(balance.Ages, read.Balance!.Ages);
    }

    [Theory]
    [InlineData(FeatureLevel.Release060, AnswerStatus.Malformed)]
    [InlineData(FeatureLevel.Release070, AnswerStatus.WrongRange)]
    internal void A_yield_of_0_7_0_is_applied_from_its_level_on(int level, AnswerStatus status)
    {
        Assert.Equal("1C", Convert.ToHexString(Operation.Yield));
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(level).Encode(), EntryKind.Level);
        Assert.Equal(status, new TestClient(group).Write([0x1C]).Status);
    }

    [Theory]
    [InlineData("83" + "8180808070" + "839206E3" + "00", false)]
    [InlineData("83" + "8180808070" + "839206E3" + "01", true)]
    public void A_write_waits_for_a_lock_as_in_0_7_0(string sample, bool leaves)
    {
        var request = new LockWaitRequest(LockTicket.Of(TestGroup.SessionOf(1), "123456789"u8), leaves);
        Assert.Equal(sample, Convert.ToHexString(request.Encode().Batch.Span));
        Assert.True(LockWaitRequest.TryDecode(
            GroupRequest.FromWire((byte)RequestKind.Watch, Convert.FromHexString(sample)), out LockWaitRequest read));
        Assert.Equal(request, read);
        Assert.Equal([LockWaitStatus.Waiting, LockWaitStatus.Free, LockWaitStatus.NoPlace], new byte[] { 0, 1, 2 }
            .Select(status => LockWaitRequest.StatusOf(new GroupReply(GroupReplyStatus.Answered, new[] { status }))));
    }

    [Theory]
    [InlineData(FeatureLevel.Release060, AnswerStatus.Malformed, null)]
    [InlineData(FeatureLevel.Release070, AnswerStatus.Computed, 60.0)]
    internal void An_increment_with_a_time_to_live_of_0_7_0_is_applied_from_its_level_on(int level, AnswerStatus status,
        double? seconds)
    {
        byte[] sample = Convert.FromHexString("0E0001" + "2400016BF7FFFFFFFFFFFFFFE0D403");
        Assert.Equal(sample, Operation.Transaction([],
            new StoreTransaction(null!).Increment("k", -9, TimeSpan.FromSeconds(60)).Writes));
        var group = new TestGroup();
        group.Apply(FeatureLevel.Of(level).Encode(), EntryKind.Level);
        Assert.Equal((status, seconds),
            (new TestClient(group).Write(sample).Status, group.Row("k").Version.TimeLeft?.TotalSeconds));
    }

    [Fact]
    public void The_level_of_0_7_0_names_its_release() =>
        Assert.Equal("0605302E372E30", Convert.ToHexString(FeatureLevel.Of(FeatureLevel.Release070).Encode()));
}
