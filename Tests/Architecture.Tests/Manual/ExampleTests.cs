using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Orleans.Raft.Node;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Compiles the examples in the pages about using the store.</summary>
/// <remarks>An example has usings, statements in a grain, and types, in that order. Each part may be missing. What the
/// examples take for given is declared here.</remarks>
public sealed partial class ExampleTests
{
    private const string Surroundings = """
        global using System.Net;
        global using System.Net.Http;
        global using System.Text.Json.Serialization;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Orleans;
        global using Orleans.Configuration;
        global using Orleans.DurableJobs;
        global using Orleans.EventSourcing;
        global using Orleans.Hosting;
        global using Orleans.Journaling;
        global using Orleans.Raft.Embedded;
        global using Orleans.Raft.EventSourcing;
        global using Orleans.Raft.Grains.Interfaces;
        global using Orleans.Raft.KeyValue;
        global using Orleans.Runtime;
        global using Orleans.Storage;
        global using Orleans.Streams;
        global using Orleans.Streams.Core;

        public abstract class Given : Grain
        {
            protected HostApplicationBuilder builder = null!;
            protected ISiloBuilder silo = null!;
            protected IGrainFactory grains = null!;
            protected IKvGrain kv = null!;
            protected IKeyValueStore store = null!;
            protected IClusterAdministration administration = null!;
            protected IGrainStates states = null!;
            protected ILocalDurableJobManager jobs = null!;
            protected IAsyncStream<OrderPlaced> placed = null!;
            protected IAsyncObserver<OrderPlaced> observer = null!;
            protected StreamSubscriptionHandle<OrderPlaced> handle = null!;
            protected IPersistentState<Order> order = null!;
            protected IPersistentState<List<string>> audit = null!;
            protected IStateIndex<Order> orders = null!;
            protected GrainId grainId;
            protected Progress state = null!;
            protected string[] args = [];
            protected int id;
            protected DateTime yesterday;
            protected DateTimeOffset due;
            protected CancellationToken cancellationToken;

            protected abstract Task ShipAsync(OrderPlaced order);
        }

        public enum Status { Open, Placed }
        public sealed class Order { public Status Status; public DateTime Placed; }
        public sealed record OrderPlaced(int Id);
        public sealed record Progress(StreamSequenceToken LastToken);
        public sealed record User(string Email);
        public sealed record Session;
        public sealed record Flag(bool IsOn);
        public sealed record Player(int Score);
        public static class Reports { public static Task UpsertAsync(GrainId id, long version, Order? order) => Task.CompletedTask; }
        public sealed class Balance { public int Amount; }
        public sealed record Deposited(int Amount);
        public interface IGreeter : IGrainWithStringKey { Task<string?> Greet(); }
        public interface ICartGrain : IGrainWithStringKey;
        public interface ICart : IGrainWithStringKey { Task Add(string item); }
        public interface IAccount : IGrainWithStringKey { Task Deposit(int amount); }
        """;

    /// <summary>Stands for the code that the source generator of System.Text.Json adds.</summary>
    private const string GeneratedJsonContext = """
        public sealed record Account(string Name);
        abstract partial class AppJson() : JsonSerializerContext(null) { public static AppJson Default => null!; }
        """;

    /// <summary>The pages share one compilation, because loading the references takes most of the time.</summary>
    private static readonly CSharpCompilation s_surroundings = CSharpCompilation.Create("examples",
        [ProductCode.ImplicitUsings, CSharpSyntaxTree.ParseText(Surroundings)],
        [.. ProductCode.Compilation.References, .. ProductCode.Assemblies("Orleans."), .. ProductCode.Assemblies("Microsoft.Extensions.")],
        new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable,
            specificDiagnosticOptions: [new("ORLEANSEXP005", ReportDiagnostic.Suppress)]));

    [Theory]
    [InlineData("docs/use/calls.md")]
    [InlineData("docs/use/transactions.md")]
    public void The_examples_of_the_stores_calls_compile(string page) => AssertCompiles(page, "");

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData("docs/use/hosting.md", GeneratedJsonContext)]
    [InlineData("docs/use/grain-state.md", "")]
    [InlineData("docs/use/states.md", "public sealed record Cart(List<string> Items, bool IsOrdered, TimeSpan KeepFor);")]
    [InlineData("docs/use/streams.md", "")]
    [InlineData("docs/use/staged-calls.md", "")]
    [InlineData("docs/use/collections.md", "")]
    [InlineData("docs/use/journals.md", "")]
    public void The_examples_of_hosts_and_providers_compile(string page, string ownClasses) =>
        AssertCompiles(page, ownClasses);

    private static void AssertCompiles(string page, string ownClasses)
    {
        string[] examples = [.. new Page(page).Examples("csharp")];
        Assert.NotEmpty(examples);
        IEnumerable<SyntaxTree> trees = examples.Select(Parse).Append(CSharpSyntaxTree.ParseText(ownClasses));
        Diagnostic[] problems = [.. s_surroundings.AddSyntaxTrees(trees)
            .GetDiagnostics().Where(found => found.Severity >= DiagnosticSeverity.Warning)];
        Assert.True(problems is [], $"Correct {page}, or declare what it takes for given in {nameof(Surroundings)}:\n"
            + string.Join('\n', problems.AsEnumerable()));
    }

    private static SyntaxTree Parse(string example, int number)
    {
        GroupCollection parts = Parts().Match(example).Groups;
        return CSharpSyntaxTree.ParseText($$"""
            {{parts["usings"]}}
            abstract class Example{{number}} : Given
            {
                async Task RunAsync()
                {
                    {{parts["statements"]}}
                }
            }
            {{parts["types"]}}
            """, path: $"example {number + 1}");
    }

    [GeneratedRegex(@"\A(?<usings>(?:using [\w.]+;\n)*)(?<statements>.*?)(?<types>^(?:public |\[[A-Z]).*)?\z",
        RegexOptions.Singleline | RegexOptions.Multiline)]
    private static partial Regex Parts();
}
