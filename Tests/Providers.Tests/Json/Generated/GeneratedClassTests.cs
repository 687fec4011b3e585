using System.Reflection;
using System.Text.RegularExpressions;
using Newtonsoft.Json;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Compares the default format with Orleans' binary serializer, on generated classes. Each of two releases
/// reads its own states and those of the other.</summary>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.Thorough)]
public sealed class GeneratedClassTests(SharedCluster cluster, ITestOutputHelper output)
{
    private const int PairsInAssembly = 100, PairsInTest = 200, MostPairs = 5000;

    private readonly List<string> _faults = [];
    private int _agreed, _refused, _notTolerated;

    /// <summary>One test for all pairs of a thorough run would take so long that the suite seems to hang.</summary>
    public static TheoryData<int> Parts => [.. Enumerable.Range(0, Effort.Of(1, thorough: MostPairs / PairsInTest))];

    [Theory, MemberData(nameof(Parts))]
    public async Task A_read_gives_what_the_binary_serializer_gives_and_changes_no_shared_object(int part)
    {
        IEnumerable<int> seeds = Environment.GetEnvironmentVariable("ORLEANS_RAFT_PAIRS")?.Split(',').Select(int.Parse)
            ?? Enumerable.Range(part * PairsInTest, PairsInTest).Select(number => unchecked((Effort.Seed * MostPairs) + number));
        foreach (ClassPair[] pairs in seeds.Select(seed => new ClassPair(seed)).Chunk(PairsInAssembly))
        {
            string name = $"AppOf{pairs[0].Namespace}";
            Release[] releases =
                [.. Enumerable.Range(0, 2).Select(i => new Release(name, pairs.Select(pair => pair.Sources[i]), cluster.Silo))];
            foreach (ClassPair pair in pairs) await CheckAsync(pair, releases);
        }
        string counts = $"{_agreed} reads agree, {_refused} are refused, and Orleans cannot do {_notTolerated}.";
        output.WriteLine(counts);
        Assert.True(_faults is [],
            $"{_faults.Count} pairs fail. The shortest:\n{string.Join('\n', _faults.OrderBy(fault => fault.Length).Take(10))}");
        Assert.True(_refused + _notTolerated <= 4 + (_agreed / 4), counts);
    }

    private static IFormats FormatsOf(ClassPair pair, Release release) => (IFormats)Activator.CreateInstance(
        typeof(Formats<>).MakeGenericType(TypeOf(pair, release)), release)!;

    internal static Type TypeOf(ClassPair pair, Release release) =>
        release.ResolveType($"{pair.Namespace}.State") is var state && pair.Root is null ? state
        : pair.Root!.MakeGenericType(pair.Root == typeof(List<>) ? [state] : [typeof(string), state]);

    private static string Describe(object?[] values, string letters) =>
        Values.Describe(values, letters, letters == "N" ? null : new(ReferenceEqualityComparer.Instance));

    /// <summary>Orleans may read a shared object twice, if it first occurs inside a member that was removed.</summary>
    private static bool OnlySharesMore(object?[] ours, object?[] binary, object?[] statics)
    {
        int inside = ours.Sum(state => CountShared([state]));
        return inside > CountShared(binary) && CountShared([.. ours, .. statics]) == inside + CountShared(statics)
            && Values.Describe(ours, "AB", null) == Values.Describe(binary, "AB", null);

        static int CountShared(object?[] values) => Describe(values, "AB").Count('#');
    }

    private static bool MayShowIgnoredMember(Type owner, string getter) => new[] { owner, owner.BaseType! }
        .SelectMany(type => type.GetMembers(StateContracts.Declared))
        .Where(member => member.IsDefined(typeof(IdAttribute)) && member.IsDefined(typeof(JsonIgnoreAttribute)))
        .Select(member => (member as FieldInfo)?.FieldType ?? ((PropertyInfo)member).PropertyType)
        .Any(type => type.IsAssignableTo(owner.GetProperty(getter)?.PropertyType));

    private async Task CheckAsync(ClassPair pair, Release[] releases)
    {
        var random = new Random(pair.Seed);
        foreach ((int from, int to) in new[] { (0, 0), (0, 1), (1, 1), (1, 0) })
        {
            Type type = TypeOf(pair, releases[from]);
            object[] states = [.. Enumerable.Range(0, 2).Select(_ => new Values(random, pair.SharesObjects).Draw(type))];
            List<string> stored = [];
            if (await FindFaultAsync(pair, releases[from], releases[to], states, stored) is not { } fault) continue;
            _faults.Add($"ORLEANS_RAFT_PAIRS={pair.Seed} repeats this. Release {from} writes and {to} reads.\n{fault}\n"
                + $"{string.Join('\n', stored)}\n{pair.Sources[from]}{(from == to ? "" : pair.Sources[to])}");
            return;
        }
    }

    private async Task<string?> FindFaultAsync(ClassPair pair, Release from, Release to, object[] states, List<string> stored)
    {
        (IFormats writer, IFormats reader) = (FormatsOf(pair, from), FormatsOf(pair, to));
        object?[] shared = [.. to.ResolveType($"{pair.Namespace}.Shared").GetFields().Select(field => field.GetValue(null))];
        object?[] read = [];
        if (Record.Exception(() => read = [.. states.Select(writer.WriteBinary).Select(reader.ReadBinary)]) is not null)
        {
            _notTolerated++;
            return null;
        }
        string[] expected = [Describe(shared, "ABNX"), Describe([.. read, .. shared], "AB"), Describe(states, "N")];
        object?[] binary = read;
        to.Silo.Warnings.Clear();
        if (await Record.ExceptionAsync(async () =>
        {
            stored.AddRange(states.Select(writer.WriteJson));
            await from.Silo.Json.Codecs.Names.SaveAsync(default);
            read = [await reader.ReadJsonAsync(stored[0]), await reader.ReadJsonAsync(stored[1])];
        }) is { } failure)
        {
            _refused++;
            // A getter may store a member that Json.NET ignores, and a constructor that throws cannot take that value.
            if (Regex.Match(failure.Message, @"Only the constructor of (\S+) can set '(\w+)'") is { Success: true, Groups: var names }
                && MayShowIgnoredMember(to.ResolveType(names[1].Value), names[2].Value)) return null;
            return pair.IsLeftToJsonNet && Regex.IsMatch(failure.Message, @"'[^' ]*([ABNXabnxj]\d+|State)\b")
                ? null
                : $"{failure.Message} {failure.GetBaseException()}";
        }
        string[] actual = [Describe(shared, "ABNX"), Describe([.. read, .. shared], "AB"), Describe(read, "N")];
        if (from != to && OnlySharesMore(read, binary, shared)) expected[1] = actual[1];
        string[] parts = ["Static objects", "Members with ids", "Members without ids"];
        foreach ((string part, string right, string ours) in parts.Zip(expected, actual))
            if (right != (pair.IsLeftToJsonNet ? ours.Replace("'0.0'", "'0'") : ours))
                return $"{part} should be\n{right}, but are\n{ours}";
        // An ignored member is stored only through its property. If that setter computes, it changes the value at each
        // read, and a finding is right.
        if (from == to && !pair.Sources.Any(source => Regex.IsMatch(source, @"X\d+ \{.*set => \S+ = Code\.Compute"))
            && stored.Zip(read).SelectMany(one => reader.Rehearse(one.First, one.Second))
            .FirstOrDefault(found => !Regex.IsMatch($"{found.Name} {found.Values}", @"\.X\d+ null becomes "))
            is { } finding)
            return $"A rehearsal without a change reports {finding}";
        if (to.Silo.Warnings.FirstOrDefault(warning => warning.Contains("The ids of")) is { } unknown) return unknown;
        _agreed++;
        return null;
    }

    private interface IFormats
    {
        byte[] WriteBinary(object state);

        object? ReadBinary(byte[] stored);

        string WriteJson(object state);

        Task<object?> ReadJsonAsync(string stored);

        List<Finding> Rehearse(string stored, object? read);
    }

    private sealed class Formats<T>(Release release) : IFormats
    {
        public byte[] WriteBinary(object state) => release.Binary.SerializeToArray((T)state);

        public object? ReadBinary(byte[] stored) => release.Binary.Deserialize<T>(stored);

        public string WriteJson(object state) => release.Silo.Write((T)state);

        public async Task<object?> ReadJsonAsync(string stored) =>
            await release.Silo.Json.DeserializeAsync<T>(new BinaryData(stored), default);

        public List<Finding> Rehearse(string stored, object? read)
        {
            List<Finding> found = [];
            using var none = new SharedRows("");
            Assert.True(TreeComparison.TryCompare(
                new BinaryData(stored), new BinaryData(WriteJson(read!)), typeof(T),
                    new(release.Silo.Json.Codecs, none), found));
            return found;
        }
    }
}
