namespace Orleans.Raft.Linearizability.Tests;

/// <summary>
/// In a script, ";" separates concurrent transactions, and "|" waits until all before it have ended. Transactions are
/// numbered from 1. "x=12" reads the list [1 2], and "+x" appends. "?" marks an unknown outcome, "!" a refusal.
/// </summary>
public sealed class ListAppendTests
{
    [Theory]
    [InlineData("serial order", "+x +y | x=1 y=1 +x | x=12 y=1")]
    [InlineData("concurrent calls in any order", "+x; +x; x=2; x= | x=21")]
    [InlineData("appends that are never read", "x= | +x +y; +y +x")]
    [InlineData("unknown outcome, never applied", "? +x +y | x= y=")]
    [InlineData("unknown outcome, applied late", "? +x +y | x= | +x | x=31 y=1")]
    [InlineData("read skew without a commit", "+x +y; ! x=1 y=; ? x= y=1")]
    public void A_strictly_serializable_history_passes(string name, string script) =>
        Assert.True(ListAppendChecker.FindAnomaly(Parse(script)) is null, name);

    [Theory]
    [InlineData("write cycle", "+x +y; +x +y | x=12 y=21", "cycle: ww ww\n")]
    [InlineData("circular information flow", "y=2 +x; x=1 +y", "cycle: wr wr\n")]
    [InlineData("read of its own later append", "x=1 +x", "cycle: wr\n")]
    [InlineData("read skew", "+x +y; x=1 y=", "cycle: wr rw\n")]
    [InlineData("lost update", "x= +x; x= +x | x=12", "cycle: ww rw\n")]
    [InlineData("write skew", "x= y= +x; x= y= +y", "cycle: rw rw\n")]
    [InlineData("long fork", "+x; +y; x=1 y=; x= y=2", "cycle: wr rw wr rw\n")]
    [InlineData("stale read", "+x | y= | x=", "cycle: real-time real-time rw\n")]
    [InlineData("read from the future", "x=2 | +x", "cycle: real-time wr\n")]
    [InlineData("lost write", "+x | +x | x=2", "cycle: real-time ww\n")]
    [InlineData("half of an unknown outcome", "? +x +y | x=1 | y=", "cycle: wr real-time rw\n")]
    [InlineData("aborted read", "! +x | x=1", "aborted read")]
    [InlineData("retry applied twice", "+x | x=11", "duplicate append")]
    [InlineData("element of another list", "+y | x=1", "unknown element")]
    [InlineData("diverged replicas", "+x; +x; x=1; x=2", "incompatible reads")]
    public void An_anomaly_is_found_and_named(string name, string script, string expected) =>
        Assert.Contains(expected, ListAppendChecker.FindAnomaly(Parse(script)) ?? $"nothing in {name.ToUpperInvariant()}");

    [Fact]
    public void The_checker_agrees_with_trying_every_order()
    {
        const int Histories = 5000;
        int serializable = 0;
        for (int seed = 0; seed < Histories; seed++)
        {
            ListTransaction[] history = Draw(new Random(seed));
            bool expected = CanOrder([], history);
            Assert.True(expected == (ListAppendChecker.FindAnomaly(history) is null), string.Join('\n', history.ToList()));
            if (expected) serializable++;
        }
        Assert.InRange(serializable, Histories / 10, Histories * 9 / 10);
    }

    [Fact]
    public void An_audit_that_sees_half_a_transfer_is_found()
    {
        Audit whole = new([("a", -5), ("b", 5)]), half = new([("a", -5), ("b", 0)]);
        Assert.Null(Audit.FindAnomaly([whole]));
        Assert.Contains("add up to -5", Audit.FindAnomaly([whole, half]));
    }

    private static IEnumerable<ListTransaction> Parse(string script) => script.Split('|')
        .SelectMany((phase, time) => phase.Split(';').Select(text => (Time: 2 * time, Steps: text.Trim().Split(' '))))
        .Select((call, i) => new ListTransaction(i + 1, call.Time, call.Time + 1,
            call.Steps[0] switch
            {
                "?" => OperationOutcome.Unknown,
                "!" => OperationOutcome.Refused,
                _ => OperationOutcome.Answered,
            },
            [.. call.Steps.Where(step => step.Contains('='))
                .Select(step => new ListRead(step[..1], [.. step[2..].Select(digit => digit - '0')]))],
            [.. call.Steps.Where(step => step[0] == '+').Select(step => step[1..])]));

    /// <summary>
    /// Generates five sequential transactions, with randomly shifted call times and some stale reads.
    /// </summary>
    private static ListTransaction[] Draw(Random random)
    {
        string[] keys = ["x", "y"];
        ListTransaction[] history = [];
        for (int id = 1; id <= 5; id++)
        {
            int invoked = id + random.Next(5);
            bool isUnknown = random.Next(5) == 0;
            ListRead[] reads = [.. keys.Where(_ => !isUnknown && random.Next(2) == 0)
                .Select(key => new ListRead(key, [.. ListAfter(history, key).SkipLast(random.Next(3) / 2)]))];
            history = [.. history, new ListTransaction(id, invoked, invoked + random.Next(4),
                isUnknown ? OperationOutcome.Unknown : OperationOutcome.Answered, reads,
                [.. keys.Where(_ => random.Next(2) == 0)])];
        }
        return history;
    }

    private static bool CanOrder(ListTransaction[] done, ListTransaction[] left) =>
        left.All(other => other.Outcome == OperationOutcome.Unknown) || left.Any(next =>
            !left.Any(other => other.Outcome == OperationOutcome.Answered && other.Returned < next.Invoked)
            && next.Reads.All(read => read.Elements.SequenceEqual(ListAfter(done, read.Key)))
            && CanOrder([.. done, next], [.. left.Where(other => other.Id != next.Id)]));

    private static IEnumerable<int> ListAfter(ListTransaction[] done, string key) =>
        done.Where(transaction => transaction.Appends.Contains(key)).Select(transaction => transaction.Id);
}
