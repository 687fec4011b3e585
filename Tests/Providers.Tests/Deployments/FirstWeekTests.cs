using System.Text.RegularExpressions;
using Orleans.Raft.Providers.Tests.Generated;
using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A developer edits the template's application, and starts each build on the same data folder.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class FirstWeekTests : IDisposable
{
    private const string Prelude = """
        using System; using System.Collections.Generic; using System.Threading.Tasks;
        using Orleans; using Orleans.Runtime; using Orleans.Raft.Grains.Interfaces;
        using Orleans.Raft.Providers.Tests;

        """;

    private const string Counter = """
        public class CounterGrain([PersistentState("count")] IPersistentState<int> count) : Grain, IWeekGrain
        {
            public async Task<string> Run() { count.State++; await count.WriteStateAsync(); return $"{count.State}"; }
        }
        """;

    private const string Shop = """
        public class CartGrain([PersistentState("cart")] IPersistentState<Cart> cart) : Grain, IWeekGrain
        {
            public async Task<string> Run()
            {
                cart.State.Visits++;
                cart.State.Lines.Add(new Line("tea", 2));
                await cart.WriteStateAsync();
                return $"{cart.State.Visits} {cart.State.Lines.Count} {new List<Line>(cart.State.Lines)[0]}";
            }
        }
        [GenerateSerializer] public class Cart
        {
            [Id(0)] public int Visits { get; set; }
            [Id(1)] public List<Line> Lines { get; set; } = [];
            /* members */
        }
        [GenerateSerializer] public record Line(string Name, int Count);
        public enum Step { Open, Paid }
        [GenerateSerializer] public record Order(string Buyer, Step Step);
        public interface IOrder : IGrainWithIntegerKey;
        public class OrderGrain([PersistentState("order")] IPersistentState<Order> order) : Grain, IOrder;

        """;

    private readonly CompiledSilo _silo = new();
    private string _project = "FirstWeek";
    private string _source = Counter;
    private int _visits;

    public void Dispose() => _silo.Dispose();

    [Fact]
    public async Task Twenty_edits_and_two_branches_start_or_are_refused_with_the_folder_and_the_line_to_add()
    {
        Assert.Equal("1", await RunAsync("counter"));
        await EditAsync((Counter, Shop));

        // No order is stored yet, so its types may change in any way.
        await EditAsync(("Open, Paid", "Open, Reserved, Paid"), ("string Buyer", "int Customer"));
        await EditAsync(("OrderGrain", "PurchaseGrain"), ("Reserved", "Held"), ("\"order\"", "\"purchase\""));

        await EditAsync(("/* members */", "[Id(2)] public string Note { get; set; } /* members */"),
            ("int Count)", "int Count, int Limit = 100)"), ("public int Visits", "public long Visits"));
        Assert.EndsWith("Limit = 100 }", await EditAsync(("string Note", "string Remark"), ("Visits", "Calls")));
        await EditAsync(("public List<Line> Lines", "public Queue<Line> Lines"), ("Lines.Add", "Lines.Enqueue"));
        await EditAsync(("string Name, int Count", "int Count, string Name"), ("\"tea\", 2", "2, \"tea\""),
            ("[Id(2)] public string Remark { get; set; }", ""));

        await RefusalAsync("[RenamedFrom(\"Count\")]", ("int Count,", "int Amount,"));
        Assert.Contains("Amount = 2", await EditAsync(("int Amount,", "[RenamedFrom(\"Count\")] int Amount,")));
        await RefusalAsync("[Alias(\"Cart\")]", ("<Cart>", "<Basket>"), ("class Cart\n", "class Basket\n"));
        await EditAsync(("public class Basket", "[Alias(\"Cart\")] public class Basket"));
        _project = "Market";
        await EditAsync();

        string main = _source;
        for (int round = 0; round < 2; round++)
        {
            _source = main;
            await EditAsync(("/* members */", "[Id(3)] public int Points { get; set; } = 5;"), ("Held", "Sent"));
            _source = main;
            await EditAsync(("/* members */", "[Id(4)] public string Coupon { get; set; }"), ("Held, ", ""));
        }
    }

    [Fact]
    public async Task The_build_from_before_an_accepted_change_of_a_state_s_class_is_refused()
    {
        string old = Counter.Replace("<int>", "<long>");
        _source = old;
        await RunAsync("counter");
        _source = Counter;
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync("counter"));
        string accepted = Regex.Match(refusal.Message, @"(OrleansRaft:AcceptChanges=\S+)\. ").Groups[1].Value;
        Assert.Equal("2", await RunAsync("counter", accepted));

        _source = old;
        refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync("counter", accepted));

        Assert.Contains(MemberChanges.OtherType, refusal.Message);
        _source = Counter;
        Assert.Equal("3", await RunAsync("counter"));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_type_inside_stored_states_may_change_until_one_of_them_holds_it()
    {
        await RunAsync("counter");
        await EditAsync((Counter, Shop),
            ("/* members */", "[Id(2)] public Step? Last { get; set; } [Id(3)] public List<Order> Orders = [];"));
        string first = _source;

        await EditAsync(("Open, Paid", "Open, Reserved, Paid"), ("string Buyer", "int Customer"));
        _source = first;
        await EditAsync(("cart.State.Visits++;", "cart.State.Visits++; cart.State.Last = Step.Open;"));

        await EditAsync(("string Buyer", "int Customer"));
        await RefusalAsync("Step.Paid: it reads as Reserved", ("Open, Paid", "Open, Reserved, Paid"));
        // The member is gone, but the state keeps its value for a rollback.
        await RefusalAsync("Step.Paid: it reads as Reserved",
            (" cart.State.Last = Step.Open;", ""), ("[Id(2)] public Step? Last { get; set; }", ""));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_refusal_begins_with_the_folder_only_if_deleting_that_can_help()
    {
        string advice =
            $"This silo does not start. To begin again with an empty store, delete the folder {_silo.Folder}.";
        await RunAsync("counter", "OrleansRaft:Name=first");

        Assert.StartsWith(advice, await LoggedRefusalAsync("OrleansRaft:Name=second"));
        string ofSettings = await LoggedRefusalAsync("OrleansRaft:Nmae=x", "OrleansRaft_Seeds=127.0.0.1");
        Assert.Matches("^This silo does not start. OrleansRaft:Nmae is not a setting.*OrleansRaft_Seeds", ofSettings);
        Directory.Delete(Path.Combine(_silo.Folder, "store"), recursive: true);
        Assert.StartsWith(advice, await LoggedRefusalAsync());
        await File.WriteAllTextAsync(Path.Combine(_silo.Folder, "silo.state"), "damaged");
        Assert.StartsWith(advice, await LoggedRefusalAsync());

        async Task<string> LoggedRefusalAsync(params string[] settings)
        {
            Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => RunAsync("counter", settings));
            return _silo.LoggedRefusal ?? $"Nothing was logged of {refusal}";
        }
    }

    /// <summary>Runs the edited build, whose cart must have all earlier visits and lines.</summary>
    private async Task<string> EditAsync(params (string Old, string New)[] edits)
    {
        Apply(edits);
        string cart = await RunAsync("cart");
        _visits++;
        Assert.StartsWith($"{_visits} {_visits} Line {{", cart);
        Assert.Contains("Name = tea", cart);
        return cart;
    }

    private async Task RefusalAsync(string line, params (string Old, string New)[] edits)
    {
        Apply(edits);
        var refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync("cart"));
        Assert.StartsWith($"To begin again with an empty store, delete the folder {_silo.Folder}.", refusal.Message);
        Assert.Contains(line, refusal.Message);
    }

    private void Apply((string Old, string New)[] edits)
    {
        foreach ((string old, string next) in edits)
        {
            string source = _source.ReplaceLineEndings("\n");
            Assert.Contains(old.ReplaceLineEndings("\n"), source);
            _source = source.Replace(old.ReplaceLineEndings("\n"), next, StringComparison.Ordinal);
        }
    }

    private Task<string> RunAsync(string grainType, params string[] settings) =>
        _silo.RunAsync(CompiledSilo.Compile(_project, Prelude + _source), host =>
            CompiledSilo.GrainOf<IWeekGrain>(host, grainType).Run(), settings: settings);
}

public interface IWeekGrain : IGrainWithIntegerKey
{
    Task<string> Run();
}
