using System.Collections.Immutable;
using System.Text;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What a rehearsal makes of a stored JSON and the one that the new build writes.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TreeComparisonTests(SharedCluster cluster)
{
    private readonly JsonSilo _silo = new(cluster.Silo);

    [Theory]
    [InlineData("{'Count':5}", "{'Count':5.0,'Added':1}", "")]
    [InlineData("{'Count':1500}", "{'Count':1.5E+3}", "")]
    [InlineData("{'Count':9007199254740993}", "{'Count':9007199254740992.0}", "Changed Count")]
    [InlineData("{'Count':'007'}", "{'Count':7}", "Changed Count")]
    [InlineData("{'Count':5}", "{'$defaults':'Count,$null'}", "Lost Count")]
    [InlineData("{'$defaults':'Count,$null'}", "{'Count':0}", "")]
    [InlineData("{'$defaults':'Count,$null'}", "{'Count':100}", "Changed Count")]
    [InlineData("{'$defaults':'Count,$null'}", "{'$defaults':'$null,Count'}", "Changed Count")]
    [InlineData("{'$defaults':'Count'}", "{'$defaults':'$null,Count'}", "")]
    [InlineData("{'Old':5}", "{'Count':5}", "Renamed Old")]
    [InlineData("{'Old':5}", "{'$defaults':'Count,$null'}", "Lost Old")]
    [InlineData("{'$defaults':'Old,$null'}", "{'Count':100}", "Lost Old")]
    [InlineData("{'$defaults':'$null,Old'}", "{}", "")]
    [InlineData("{'Old':{'$type':'x','Name':'a'}}", "{'$defaults':'Count,$null'}", "Lost Old")]
    [InlineData("{'Old':{'Gone':1}}", "{'Next':{'Count':1}}", "Renamed Gone, Renamed Old")]
    [InlineData("{'Age':1}", "{'Age':2}", "")]
    [InlineData("{'Items':{'$values':[1,2]}}", "{'Items':[1]}", "Lost Items")]
    [InlineData("{'Items':[1,2]}", "{'Items':[2,1]}", "Changed Items")]
    [InlineData("{'Tags':['a','b','c']}", "{'Tags':['c','a','b']}", "")]
    [InlineData("{'Tags':['a','b']}", "{'Tags':['b','x']}", "Changed Tags")]
    [InlineData("{'Tags':{'$type':'System.String[]','$values':['b','a']}}", "{'Tags':['a','b']}", "Changed Tags")]
    [InlineData("{'Totals':{'ann':1}}", "{'Totals':{'bob':1}}", "Lost Totals")]
    [InlineData("{'Totals':{'1':1,'1':2}}", "{'Totals':{'1':1,'1':2},'Added':1}", "")]
    [InlineData("{'Totals':{'1':1,'1':1}}", "{'Totals':{'1':1}}", "Lost Totals")]
    [InlineData("{'$id':'1','Count':1,'Next':{'$ref':'1'}}", "{'$id':'7','Count':1,'Next':{'$ref':'7'}}", "")]
    [InlineData("{'Gone':{'$id':'2','Count':1},'Next':{'$ref':'2'}}", "{'Next':{'$id':'2','Count':2}}",
        "Changed Count, Lost Gone")]
    [InlineData("{'Any':1,'$exact':[['/Any',1,'Value','AA==']]}", "{'Any':1}", "Changed Any")]
    public void A_difference_is_reported_for_its_member(string stored, string written, string expected)
    {
        Assert.True(TryCompare(
            stored.Replace('\'', '"'), written.Replace('\'', '"'), typeof(Sample), out List<Finding> found));
        Assert.Equal(expected, string.Join(", ",
            found.Select(one => $"{one.Kind} {one.Key ?? one.Name.Split('.')[^1]}").Distinct().Order()));
    }

    [Fact]
    public void A_getter_that_stores_a_private_list_is_compared()
    {
        Assert.True(TryCompare(
            """{"Lines":[1,2],"Count":2}""", """{"Lines":[],"Count":0}""", typeof(Keeper), out List<Finding> found));
        Assert.EndsWith("Keeper.Lines", Assert.Single(found).Name);
    }

    [Theory]
    [InlineData("{'secret':1}", "{'Red':1}", typeof(Dictionary<Color, int>))]
    [InlineData("{'$type':'Gone.Prices, Shop','secret':1}", "{}", typeof(Sample))]
    [InlineData("{'Count':1,'secret':2}", "{'Count':1}", typeof(Sample))]
    [InlineData("{'secret@example.org':1}", "{}", typeof(Sample))]
    [InlineData("{'$type':'System.Collections.Hashtable','secret':1}", "{}", typeof(Sample))]
    [InlineData("{'$type':'System.Collections.Hashtable','secret':1}", "{'Count':1}", typeof(Sample))]
    public void A_key_is_not_printed_unasked(string stored, string written, Type declared)
    {
        Assert.True(
            TryCompare(stored.Replace('\'', '"'), written.Replace('\'', '"'), declared, out List<Finding> found));
        Assert.DoesNotContain("secret", $"{Assert.Single(found) with { Values = null, Key = null }}");
    }

    [Fact]
    public void A_set_of_objects_may_change_its_order_together_with_its_class()
    {
        string[] items = [.. Enumerable.Range(0, 40).Select(i => $$"""{"Count":{{i}}}""")];
        Assert.True(TryCompare(
            $"[{string.Join(',', items)}]", $"[{string.Join(',', items.Reverse()).Replace("}", ",\"Added\":1}")}]",
            typeof(ImmutableHashSet<Sample>), out List<Finding> found));
        Assert.Empty(found);
    }

    [Theory]
    [InlineData("\u0008binary", "{}")]
    [InlineData("""{"Any":{"$type":"$binary","$value":"AA=="}}""", """{"Any":{"$type":"$binary","$value":"AQ=="}}""")]
    public void Binary_values_that_differ_are_not_said_to_be_compared(string stored, string written) =>
        Assert.False(TryCompare(stored, written, typeof(Sample), out _));

    [Fact]
    public void The_deepest_state_is_compared_on_a_small_stack()
    {
        string stored =
            $$"""{{string.Concat(Enumerable.Repeat("""{"Next":""", 999))}}{"Count":1}{{new string('}', 999)}}""";
        List<Finding> found = [];
        Assert.True(LargeStack.RunOnThread(() =>
            TryCompare(stored, stored.Replace('1', '2'), typeof(Sample), out found), 256 << 10));
        Assert.Equal(FindingKind.Changed, Assert.Single(found).Kind);
    }

    [Fact]
    public void A_damaged_state_is_compared_or_said_not_to_be()
    {
        var list = new List<object?> { 1.5m, new Cell(1, 2), new byte[] { 1 }, Int128.One, null,
            new HashSet<int> { 1, 2 } };
        string valid = _silo.Write(new Twins<object>(
            new Twins<object>(list, list), new Dictionary<Cell, Color[]> { [(Cell)list[1]!] = [Color.Red] }));
        int reported = 0;
        for (int seed = 0; seed < 2000; seed++)
        {
            var random = new Random(seed);
            int at = random.Next(valid.Length);
            string damaged = valid[..at] + (seed % 2 == 0 ? valid[random.Next(valid.Length)..]
                : valid[random.Next(valid.Length)] + valid[(at + 1)..]);
            TryCompare(damaged, valid, typeof(Twins<object>), out List<Finding> found);
            reported += found.Count > 0 ? 1 : 0;
        }
        Assert.InRange(reported, 20, 2000);
    }

    private bool TryCompare(string stored, string written, Type declared, out List<Finding> found)
    {
        using var none = new SharedRows("");
        return TreeComparison.TryCompare(
            Encoding.UTF8.GetBytes(stored), Encoding.UTF8.GetBytes(written), declared, new(_silo.Json.Codecs, none),
                found = []);
    }

    public sealed class Keeper
    {
        private readonly List<int> _numbers = [];

        public List<int> Lines => _numbers;

        public int Count => _numbers.Count;
    }

    public sealed class Sample
    {
        public long Count { get; set; }

        public object? Any { get; set; }

        public Sample? Next { get; set; }

        public List<int>? Items { get; set; }

        public HashSet<string>? Tags { get; set; }

        public Dictionary<string, int>? Totals { get; set; }

        public long Age => Count;
    }
}
