using System.Text.Json.Nodes;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Server;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>An edit by hand is applied exactly, or refused with the path of the value.</summary>
[Collection(nameof(SharedCluster))]
public sealed class EditedExactTests(SharedCluster cluster)
{
    private static readonly System.Text.Json.JsonSerializerOptions s_indented = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    private readonly JsonSilo _silo = new(cluster.Silo);

    [Fact]
    public void Items_that_are_removed_or_reordered_keep_their_exact_values()
    {
        for (int seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            List<object> items = [.. Enumerable.Range(0, random.Next(1, 6)).Select(i => random.Next(4) switch
            {
                0 => i,
                1 => i + 0.5m,
                2 => (object)(10L + i),
                _ => Book((byte)i),
            })];
            int[] order = [.. Enumerable.Range(0, items.Count).Where(_ => random.Next(3) > 0)
                .OrderBy(_ => random.Next())];
            List<object> read = Edit(items, root =>
                root["$values"] = new JsonArray([.. order.Select(i => root["$values"]![i]!.DeepClone())]));
            Assert.Equal(Description.Of(order.Select(i => items[i]).ToList()), Description.Of(read));
        }
    }

    [Fact]
    public void An_edited_number_keeps_its_type_unless_its_entry_is_removed()
    {
        var state = new Dictionary<string, object> { ["price"] = 1.5m, ["count"] = 1 };
        Assert.Equal([2.50m, 1], Edit(state, root => root["$json"]!["price"] = 2.50m).Values);
        AssertRefused(state, root => root["$json"]!["count"] = 2.5, "/$json/count");
        Assert.Equal([1.5m, 2.5], Edit(state, root =>
        {
            root["$json"]!["count"] = 2.5;
            root["$exact"]!.AsArray().RemoveAt(1);
        }).Values);
    }

    [Fact]
    public void A_dictionary_keeps_its_comparer_when_it_gets_a_key_and_its_items_get_other_defaults()
    {
        Box<Dictionary<string, Box<int>>> state =
            new() { Value = new(StringComparer.OrdinalIgnoreCase) { ["a"] = new() } };
        Dictionary<string, Box<int>> read = Edit(state, root =>
        {
            root["Value"]!["a"]!["Value"] = 4;
            root["Value"]!["b"] = new JsonObject { ["Number"] = 0 };
        }).Value!;
        Assert.Equal((4, 0), (read["A"].Value, read["B"].Number));
    }

    [Fact]
    public void A_shared_list_is_edited_where_it_first_occurs()
    {
        List<int> shared = [1];
        Twins<List<int>> state = new(shared, shared), read = Edit(state, root => root["First"]!["$values"]![0] = 2);
        Assert.Same(read.First, read.Second);
        Assert.Equal([2], read.First);
        AssertRefused(state, root => root["Second"]!["$values"]![0] = 2, "/Second");
    }

    [Fact]
    public void An_edit_does_not_point_a_shared_list_at_another_one()
    {
        List<int> shared = [1];
        List<List<int>> state = [shared, [2], shared], read = Edit(state, root =>
        {
            JsonNode items = root["$values"]!;
            (items[0], items[1]) = (items[1]!.DeepClone(), items[0]!.DeepClone());
        });
        Assert.Equal([2, 1, 1], read.Select(list => list[0]));
        Assert.Same(read[1], read[2]);
        AssertRefused(state, root => root["$exact"]![0]![3] = "/$values/1", "/$values/2");
    }

    [Fact]
    public void Without_the_class_an_edit_may_not_touch_the_first_occurrence_of_a_shared_list()
    {
        List<Cell> shared = [new(1, 2)];
        List<int> one = [1];
        BinaryData stored = new(_silo.Write(new Twins<List<Cell>>(shared, shared))),
            numbers = new(_silo.Write(new Twins<List<int>>(one, one)));
        Assert.Null(Extensions.ExactChecksums.FindAffected(default, stored));
        JsonNode root = JsonNode.Parse(numbers)!;
        root["First"]!["$values"]![0] = 2;
        var edited = new BinaryData(root.ToJsonString(s_indented));
        Assert.Equal("/Second", Extensions.ExactChecksums.FindAffected(numbers, edited));
        Assert.Equal("/Second", Extensions.ExactChecksums.FindAffected(default, edited));
    }

    [Fact]
    public void An_edited_property_gets_its_value_or_is_refused()
    {
        var state = new Price { Cents = 250 };
        AssertRefused(state, root => root["Cents"] = 300, "Cents");
        AssertRefused(state, root => (root["Euros"], root["Name"]) = (3, "tea"), "Euros");
        Assert.Equal(300, Edit(state, root => (root["#_cents"], root["Cents"], root["Euros"]) = (300, 300, 3)).Cents);
        Assert.Equal("b", Edit(new Titled { Title = "a" }, root => root["Title"] = "b").Title);
    }

    [Fact]
    public void An_earlier_version_may_be_put_although_a_view_uses_the_clock()
    {
        BinaryData earlier = new(_silo.Write(new TwoOutcomeTests.Lease { Until = 1000 })),
            stored = new(_silo.Write(new TwoOutcomeTests.Lease { Until = 2000 }));
        Assert.Null(EditedDefaults.Fix(_silo.Json.Codecs, earlier, typeof(TwoOutcomeTests.Lease), stored));
    }

    [Fact]
    public void An_edit_that_would_lose_a_value_is_refused()
    {
        List<Booking> bookings = [Book(1), Book(2)];
        var cell = new Cell(1, 2);
        AssertRefused(bookings, root => root["$values"]![0]!["Value"]!["Length"] = 9, "/$values/0/Value");
        AssertRefused(bookings, root => root["$values"]!.AsArray().Add(JsonNode.Parse(
            root["$values"]![0]!.ToJsonString().Replace("\"$id\":\"", "\"$id\":\"9"))), "/$values/0/Value");
        AssertRefused<List<object>>([1, 1L, 1], root => root["$values"]!.AsArray().RemoveAt(0), "/$values/");
        AssertRefused<List<Cell>>([cell, cell], root => root["$values"]!.AsArray().RemoveAt(0), "/$values/0/$ref");
        AssertRefused(new Dictionary<object, int> { [1] = 1, [2] = 2 }, root =>
            root["$json"]!.AsObject().Remove("1"), "/$json");
    }

    [Fact]
    public void An_edit_of_a_view_alone_is_refused()
    {
        var state = new AssignedMemberTests.Rounded { Cents = 250 };
        AssertRefused(state, root => root["Euros"] = 3, "Euros");
        Assert.Equal(999, Edit(state, root => root["Cents"] = 999).Cents);
    }

    [Fact]
    public void Another_state_is_taken_only_while_its_entries_fit()
    {
        BinaryData stored = new(_silo.Write<List<Booking>>([Book(1)])),
            other = new(_silo.Write<List<Booking>>([Book(2), Book(3)]));
        Assert.Null(EditedDefaults.Fix(_silo.Json.Codecs, other, typeof(List<Booking>), stored));
        JsonNode root = JsonNode.Parse(other)!;
        root["$values"]!.AsArray().RemoveAt(0);
        Assert.Contains("does not fit", Assert.Throws<KeyValueArgumentException>(() =>
            EditedDefaults.Fix(_silo.Json.Codecs, new BinaryData($"{root}"), typeof(List<Booking>), stored)).Message);
    }

    [Fact]
    public void Without_the_class_an_edit_may_not_touch_a_member_that_has_an_entry()
    {
        string stored = _silo.Write(new Box<List<object>> { Value = [1, 2L], Number = 7 });
        Assert.Null(FindAffected(stored, stored.Replace("\"Number\":7", "\"Number\": 8")));
        Assert.Null(FindAffected("", stored));
        Assert.Equal("/Value/$values/0", FindAffected(stored, stored.Replace("[1,2]", "[1]")));
        Assert.Equal("/Value/$values/0", FindAffected("", stored.Replace("[1,2]", "[2]")));

        static string? FindAffected(string before, string edited) =>
            Extensions.ExactChecksums.FindAffected(new BinaryData(before), new BinaryData(edited));
    }

    [Fact]
    public void A_damaged_edit_is_applied_or_refused()
    {
        List<int> shared = [1];
        byte[] valid = _silo.Json.Serialize<List<object>>(
            [Book(1), shared, shared, new HashSet<string>(StringComparer.OrdinalIgnoreCase)]).ToArray();
        int applied = 0;
        for (int seed = 0; seed < Testing.Effort.Scaled(1000); seed++)
        {
            (var random, byte[] edited) = (new Random(seed), [.. valid]);
            edited[random.Next(edited.Length)] = valid[random.Next(valid.Length)];
            Extensions.ExactChecksums.FindAffected(valid, edited);
            // A silo has read the edit before.
            if (!Extensions.JsonText.IsJson(edited)
                || Record.Exception(() => _silo.Json.Deserialize<List<object>>(new(edited))) is not null) continue;
            Exception? failure =
                Record.Exception(() => EditedDefaults.Fix(_silo.Json.Codecs, edited, typeof(List<object>), valid));
            Assert.True(failure is null or KeyValueArgumentException, $"seed {seed}: {failure}");
            applied += failure is null ? 1 : 0;
        }
        Assert.InRange(applied, 10, 1000);
    }

    private static Booking Book(byte number) => new(new byte[] { number, number }, number * 9.90m);

    private T Edit<T>(T state, Action<JsonNode> change)
    {
        string stored = _silo.Write(state);
        JsonNode root = JsonNode.Parse(stored)!;
        change(root);
        var edited = new BinaryData(root.ToJsonString(s_indented));
        return _silo.Json.Deserialize<T>(
            EditedDefaults.Fix(_silo.Json.Codecs, edited, typeof(T), new BinaryData(stored)) is { } agreeing
                ? new(agreeing) : edited)!;
    }

    private void AssertRefused<T>(T state, Action<JsonNode> change, string path) =>
        Assert.Contains($"'{path}", Assert.Throws<KeyValueArgumentException>(() => Edit(state, change)).Message);

    [GenerateSerializer]
    public sealed record Booking(ReadOnlyMemory<byte> Value, object Deposit) : IShape;

    [GenerateSerializer]
    public sealed class Price
    {
        [Id(0)] private int _cents;

        [Id(1)] public string? Name { get; set; }

        public int Cents { get => _cents; set => _cents = Math.Max(value, 0); }

        public int Euros { get => _cents / 100; set => _cents = value * 100; }
    }

    public sealed class Titled
    {
        private string? _text;

        public string? Title { get => _text; set => _text = value?.Trim(); }
    }
}
