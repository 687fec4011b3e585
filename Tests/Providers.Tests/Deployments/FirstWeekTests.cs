using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Processes;
using Orleans.Raft.Providers.Tests.Generated;
using Orleans.Raft.States;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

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

    private static readonly MetadataReference[] s_references =
    [
        .. Release.References,
        .. new[] { typeof(Grain), typeof(PersistentStateAttribute), typeof(IWeekGrain), typeof(IClusterClient) }
            .Select(type => MetadataReference.CreateFromFile(type.Assembly.Location)),
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("first-week-").FullName;
    private readonly int[] _ports = [Ports.FreePort(), Ports.FreePort(), Ports.FreePort()];
    private string _project = "FirstWeek";
    private string _source = Counter;
    private int _visits;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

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
        string accepted = Regex.Match(refusal.Message, @"AcceptChanges=(\S+)\. ").Groups[1].Value;
        Assert.Equal("2", await RunAsync("counter", accepted));

        _source = old;
        refusal = await Assert.ThrowsAsync<OrleansConfigurationException>(() => RunAsync("counter", accepted));

        Assert.Contains(MemberChanges.OtherType, refusal.Message);
        _source = Counter;
        Assert.Equal("3", await RunAsync("counter"));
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
        Assert.StartsWith($"To begin again with an empty store, delete the folder {_folder}.", refusal.Message);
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

    private async Task<string> RunAsync(string grainType, string? accepted = null)
    {
        Assembly build = Release.Compile(_project, Prelude + _source, s_references);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new()
        {
            ApplicationName = _project,
            EnvironmentName = Environments.Development,
            Args = [$"OrleansRaft:DataDirectory={_folder}", $"OrleansRaft:SiloPort={_ports[0]}",
                $"OrleansRaft:GatewayPort={_ports[1]}", $"OrleansRaft:SeedPort={_ports[2]}"],
        });
        if (accepted is not null) builder.Configuration[TypeComparison.Setting] = accepted;
        builder.UseOrleans(silo => MovingCluster.Patient(silo.UseOrleansRaft()));
        Type manifest = typeof(IConfigureOptions<TypeManifestOptions>);
        builder.Services.AddSingleton(manifest, build.GetTypes().Single(manifest.IsAssignableFrom))
            .AddSingleton<TypeResolver>(new MovedClassResolver(new BuildResolver(build)))
            .PostConfigure<TypeManifestOptions>(types =>
                types.InterfaceImplementations.RemoveWhere(type => type.Assembly == typeof(FirstWeekTests).Assembly));

        using IHost host = builder.Build();
        await host.StartAsync();
        try
        {
            var grain = GrainId.Create(GrainType.Create(grainType), GrainIdKeyExtensions.CreateIntegerKey(1));
            return await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IWeekGrain>(grain).Run();
        }
        finally
        {
            await host.StopAsync();
        }
    }

    /// <summary>The earlier builds are still loaded in this process, so their classes must be hidden.</summary>
    private sealed class BuildResolver(Assembly build) : TypeResolver
    {
        private readonly CachedTypeResolver _others = new();

        public override Type ResolveType(string name) =>
            TryResolveType(name, out Type type) ? type : throw new TypeLoadException(name);

        public override bool TryResolveType(string name, out Type type)
        {
            type = Type.GetType(name, FindAssembly, FindClass, throwOnError: false)!;
            return type is not null;
        }

        private Assembly FindAssembly(AssemblyName name) =>
            name.Name is "FirstWeek" or "Market" ? build : Assembly.Load(name);

        private Type? FindClass(Assembly? assembly, string name, bool ignoresCase)
        {
            if ((assembly ?? build).GetType(name) is { } own) return own;
            bool isOther = assembly is null && name.Contains('.') && _others.TryResolveType(name, out _);
            return isOther ? _others.ResolveType(name) : null;
        }
    }
}

public interface IWeekGrain : IGrainWithIntegerKey
{
    Task<string> Run();
}
