using System.Reflection;
using System.Runtime.Loader;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Newtonsoft.Json;
using Orleans.Raft.Providers.Tests.Shapes;
using Orleans.Raft.Testing;
using Orleans.Serialization;
using Orleans.Storage;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Exchanges states with the serializer of the last release, which <c>Tests/upgrade</c> builds.</summary>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.Thorough)]
public sealed class LastReleaseTests(SharedCluster cluster)
{
    private static readonly string? Folder = Environment.GetEnvironmentVariable("ORLEANS_RAFT_RELEASED");

    private static readonly Lazy<Assembly> Released =
        new(() => new ReleasedAssemblies().LoadFromAssemblyName(new("Orleans.Raft.Server")));

    [ReleasedFact]
    public void The_last_release_reads_each_new_form()
    {
        var exchange = new Exchange(new(cluster.Silo));
        List<object> ring = [1];
        ring.Add(ring);
        AssertRead<List<object>>([1.5m, 2, new ReadOnlyMemory<byte>([1, 2])], "\"$exact\"");
        AssertRead(new Dictionary<string, object> { ["count"] = 3 }, "\"$json\"");
        AssertRead(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "Ann" }, "\"Keys\"");
        AssertRead<object>(1.5m, "\"$json\"");
        AssertRead(ring, "\"Same\"");
        ExactValueTests.Picky shared = new("a") { Count = 1 };
        AssertRead<ExactValueTests.Picky[]>([shared, shared], "\"$ref\"");
        AssertRead(new ExactValueTests.Odd(0) { Value = 1.5m }, "\"$exact\"");
        AssertRead(new Box<Widened> { Value = new(5) { Tag = 3 } }, "\"Shape\"");
        AssertRead(new Box<Unreadable> { Value = new(null) }, "\"$shape\"");

        void AssertRead<T>(T state, string form)
        {
            string stored = exchange.Ours.Write(state);
            Assert.Contains(form, stored);
            Assert.Equal(Description.Of(state), Description.Of(exchange.ReadOld<T>(stored)));
        }
    }

    [ReleasedFact]
    public void Each_release_reads_the_values_that_plain_JSON_loses()
    {
        var exchange = new Exchange(new(cluster.Silo));
        AssertKept(Color.Red);
        AssertKept("a😀"[..2]);
        exchange = new(new(cluster.Silo, settings => settings.Formatting = Formatting.Indented));
        AssertKept(3);

        void AssertKept(object value)
        {
            var state = new Box<object> { Value = value };
            Assert.Equal(value, exchange.ReadOld<Box<object>>(exchange.Ours.Write(state)).Value);
            Assert.Equal(value, exchange.Ours.Read<Box<object>>(exchange.WriteOld(state)).Value);
        }
    }

    [ReleasedFact]
    public void Each_release_reads_the_random_states_of_the_other()
    {
        foreach (Formatting formatting in Enum.GetValues<Formatting>())
        {
            var exchange = new Exchange(new(cluster.Silo, settings => settings.Formatting = formatting));
            for (int seed = 0; seed < 500; seed++)
                new RandomValues(new Random(seed), cluster.Client).Draw(depth: seed % 4, exchange);
            Assert.True(exchange.Faults is [], $"{exchange.Faults.Count} faults:\n"
                + string.Join('\n', exchange.Faults.OrderBy(one => one.Length).Take(20)));
            Assert.InRange(exchange.Compared, 1000, int.MaxValue);
        }
    }

    /// <summary>A store without rows.</summary>
    public class EmptyStore : DispatchProxy
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == "ReadAsync" ? Activator.CreateInstance(targetMethod.ReturnType)
                : throw new NotSupportedException(targetMethod.Name);
    }

    private sealed class Exchange(JsonSilo ours) : IDrawn, IServiceProvider
    {
        public JsonSilo Ours => ours;

        public List<string> Faults { get; } = [];

        public int Compared { get; private set; }

        private IGrainStorageSerializer Old => field ??= (IGrainStorageSerializer)Activator.CreateInstance(
            Released.Value.GetType("Orleans.Raft.Server.StateJson", throwOnError: true)!, this)!;

        public string WriteOld<T>(T state) => $"{Old.Serialize(state)}";

        public T ReadOld<T>(string stored) => Old.Deserialize<T>(new BinaryData(stored))!;

        public void Take<T>(Func<T> next)
        {
            Compare(next());
            Compare(new Box<T> { Value = next() });
        }

        public object? GetService(Type serviceType) => serviceType.Name switch
        {
            "ProviderRuntime" => serviceType.GetProperty("System")!.GetValue(null),
            "IKeyValueStore" => DispatchProxy.Create(serviceType, typeof(EmptyStore)),
            _ when serviceType.IsAssignableTo(typeof(ILogger)) =>
                Activator.CreateInstance(typeof(NullLogger<>).MakeGenericType(serviceType.GenericTypeArguments)),
            _ => ours.GetService(serviceType),
        };

        /// <returns>Null if the work fails.</returns>
        private static string? Try(Func<string> work)
        {
            string? result = null;
            return Record.Exception(() => result = work()) is null ? result : null;
        }

        private static string Describe<T>(Func<T> read) => Try(() => Description.Of(read())) ?? "nothing";

        /// <summary>A state comes back whole, or as it does within the last release.</summary>
        private void Compare<T>(T state)
        {
            var binary = ours.GetRequiredService<Serializer>();
            string expected = Description.Of(state);
            if (Describe(() => binary.Deserialize<T>(binary.SerializeToArray(state))) != expected) return;
            (string? old, string? now) = (Try(() => WriteOld(state)), Try(() => ours.Write(state)));
            string before = old is null ? "a refused write" : Describe(() => ReadOld<T>(old));
            if (now is not null) Check("the last release", now, Describe(() => ReadOld<T>(now)));
            if (old is not null) Check("this build", old, Describe(() => ours.Read<T>(old)));

            void Check(string reader, string stored, string actual)
            {
                Compared++;
                if (actual == expected || actual == before) return;
                Faults.Add($"{reader} reads {actual}\n    and not {expected}\n    or {before}\n"
                    + $"    from {stored.ReplaceLineEndings("")}");
            }
        }
    }

    /// <summary>Orleans, Json.NET and the classes of the states are shared.</summary>
    private sealed class ReleasedAssemblies : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assemblyName) =>
            assemblyName.Name!.StartsWith("Orleans.Raft.", StringComparison.Ordinal)
            && Path.Combine(Path.GetFullPath(Folder!), $"{assemblyName.Name}.dll") is var path && File.Exists(path)
                ? LoadFromAssemblyPath(path)
                : null;
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class ReleasedFactAttribute : FactAttribute
    {
        public ReleasedFactAttribute() => Skip = Folder is null ? "Tests/upgrade runs this test." : null;
    }
}
