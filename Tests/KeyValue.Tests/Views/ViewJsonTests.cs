using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Views;

/// <summary>Tests what a view makes of values that people have written by hand.</summary>
public sealed class ViewJsonTests
{
    private enum Stage
    {
        Off,
        Beta,
    }

    [JsonConverter(typeof(AlwaysSecond))]
    private enum Converted
    {
        First,
        Second,
    }

    [Fact]
    public void A_view_lists_a_misspelt_row_among_its_errors_and_reads_enums_by_name()
    {
        var cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "f/a", """{"enabled":true,"stage":"beta"}""");
        cluster.Put(client, "f/b", """{"enabeld":true,"stage":1}""");
        ViewSnapshot<Flag> rows = cluster.Run(() => client.OpenViewAsync<Flag>(KeyRange.Prefix("f/"))).Current;
        Assert.Equal(new Flag(Enabled: true, Stage.Beta), Assert.Single(rows).Value);
        Assert.StartsWith(
            "Flag has no member \"enabeld\", and the value lacks \"Enabled\".", rows.Errors["f/b"].Message);
    }

    [Theory]
    [InlineData("""{"stage":1,"enable":true}""", "Enabled")]
    [InlineData("""{"stage":1,"enablad":true}""", "Enabled")]
    [InlineData("""{"stage":1,"max_count":7}""", "MaxCount")]
    [InlineData("""{"stage":1,"mxacont":7}""", "MaxCount")]
    [InlineData("""{"on":true}""", "Enabled")]
    [InlineData("""{"rules":[{"$type":"share","percnt":5}]}""", "Percent")]
    [InlineData("""{"byTenant":{"a":{"stgae":1,"enabled":true}}}""", "Stage")]
    public void A_misspelt_member_is_an_error_that_names_the_real_one(string json, string member) =>
        Assert.Contains($"lacks \"{member}\"", Assert.Throws<JsonException>(() => Parse<Flag>(json)).Message);

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"stage":1,"owner":"a newer build"}""")]
    [InlineData("""{"stage":1,"minCount":1,"line2":"a"}""")]
    [InlineData("""{"enabled":true,"enable":false}""")]
    [InlineData("""{"rules":[{"$type":"share"}]}""")]
    public void Members_that_another_build_may_have_written_or_left_out_are_no_error(string json) =>
        Assert.NotNull(Parse<Flag>(json));

    [Fact]
    public void The_options_of_the_caller_decide_alone() =>
        Assert.False(Parse<Flag>("""{"Enabeld":true}""", JsonSerializerOptions.Default).Enabled);

    [Fact]
    public void An_enum_is_written_as_before_and_keeps_its_own_converter()
    {
        Assert.Equal("1"u8, JsonValues.Write(Stage.Beta, json: null, message => new ArgumentException(message)));
        Assert.Equal([Stage.Beta, Stage.Beta, null], Parse<Stage?[]>("""["Beta",1,null]"""));
        Assert.Equal(Converted.Second, Parse<Converted>("\"First\""));
        Assert.Throws<JsonException>(() => Parse<Stage>("\"Gamma\""));
    }

    [Fact]
    public void A_huge_bound_is_refused_without_being_formatted()
    {
        var cluster = StoreCluster.Start();
        KvClient client = cluster.CreateClient();
        var range = new KeyRange(new byte[10 << 20], default);
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<KeyValueArgumentException>(() => cluster.Run(() => client.OpenViewAsync(range, row => row.Text)));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 3L * range.Start.Length);
    }

    private static T Parse<T>(string json, JsonSerializerOptions? options = null) =>
        ViewJson.Parse<T>(new KeyValueEntry("k"u8.ToArray(), Encoding.UTF8.GetBytes(json)), options);

    private sealed record Flag(bool Enabled, Stage Stage, int MaxCount = 0, string? Line1 = null, Rule[]? Rules = null,
        Dictionary<string, Flag>? ByTenant = null);

    [JsonDerivedType(typeof(Share), "share")]
    private abstract record Rule;

    private sealed record Share(int Percent) : Rule;

    private sealed class AlwaysSecond : JsonConverter<Converted>
    {
        public override Converted Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            Converted.Second;

        public override void Write(Utf8JsonWriter writer, Converted value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((int)value);
    }
}
