using System.Collections;
using System.Reflection;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Two releases of generated classes write the same states in turn.</summary>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.Thorough)]
public sealed class TakingTurnsTests(SharedCluster cluster, ITestOutputHelper output)
{
    private const int PairsInTest = 100, MostPairs = 2000;

    private int _compared;

    public static TheoryData<int> Parts => [.. Enumerable.Range(0, Effort.Of(1, thorough: MostPairs / PairsInTest))];

    [Theory, MemberData(nameof(Parts))]
    public async Task Nothing_that_either_release_has_stored_is_lost(int part)
    {
        ClassPair[] pairs = [.. (Environment.GetEnvironmentVariable("ORLEANS_RAFT_PAIRS")?.Split(',').Select(int.Parse)
                ?? Enumerable.Range(part * PairsInTest, PairsInTest)
                    .Select(n => unchecked((Effort.Seed * MostPairs) + n)))
            .Select(seed => new ClassPair(seed))];
        Release[] releases = [.. Enumerable.Range(0, 2).Select(i =>
            new Release($"TurnsOf{pairs[0].Namespace}", pairs.Select(pair => pair.Sources[i]), cluster.Silo))];

        List<string> faults = await FindFaultsAsync(pairs, releases, dropsUnknown: false);

        output.WriteLine($"{_compared} values were compared.");
        Assert.True(faults is [],
            $"{faults.Count} runs fail. The shortest:\n{string.Join('\n', faults.OrderBy(one => one.Length).Take(4))}");
        // A deliberate bug shows that the comparison can fail.
        if (pairs.Length == PairsInTest) Assert.NotEmpty(await FindFaultsAsync(pairs, releases, dropsUnknown: true));
    }

    /// <summary>Describes each member that the other release lacks, by its path.</summary>
    private static IEnumerable<string> FactsOf(object? value, string path, Release other, Predicate<FieldInfo> counts)
    {
        if (value is IDictionary pairs)
            return pairs.Keys.Cast<object>().SelectMany(key => FactsOf(pairs[key], $"{path}[{key}]", other, counts));
        if (value is IList items)
            return items.Cast<object>().SelectMany((item, i) => FactsOf(item, $"{path}[{i}]", other, counts));
        if (value is null or Enum || !MemberIds.IsOwn(value.GetType())) return [];
        return Array.FindAll(MemberIds.FieldsOf(value.GetType()), counts).SelectMany(field => Lacks(other, field)
            ? [$"{path}.{Values.NameOf(field)}={Values.Describe(field.GetValue(value), "ABNX", seen: null, counts)}"]
            // The other release may be told to ignore such a member.
            : Values.NameOf(field)[0] == 'X' ? []
            : FactsOf(field.GetValue(value), $"{path}.{Values.NameOf(field)}", other, counts));
    }

    /// <summary>Whether another value of the field would be a loss.</summary>
    /// <param name="written">What the field's release has stored.</param>
    private static bool Counts(FieldInfo field, string written, Release other)
    {
        (Type owner, string name) = (field.DeclaringType!, Values.NameOf(field));
        Type its = other.ResolveType(owner.FullName!);
        if (!Lacks(other, field))
        {
            // An unknown member may share a Part with a known one. The other release then writes that Part, and may
            // ignore a member of it, or read a null as zero.
            return owner.Name != "Part" || !(written.Contains("\"$ref\"") || written.Contains(",\"Same\","))
                || (name[0] != 'X' && its.GetFields(StateContracts.Declared)
                    .Any(one => Values.NameOf(one)[1..] == name[1..] && $"{one.FieldType}" == $"{field.FieldType}"));
        }
        PropertyInfo? property = owner.GetProperty(name, StateContracts.Declared);
        bool isIgnored = (property is not null && MemberIds.IsIgnored(property))
            || (MemberIds.IsIgnored(field) && property?.SetMethod is null);
        // Only a binary copy or a getter can store an ignored member, and the other release may have a getter of that
        // name too. In a Part, the value also depends on whether the read runs a constructor or fills an object.
        return !isIgnored || written.Contains(",\"Value\",")
            || (owner.Name != "Part" && its.GetProperty($"ShownBy{owner.Name}") is null);
    }

    private static bool Lacks(Release other, FieldInfo field) => Values.NameOf(field)[0] == 'X'
        && !other.ResolveType(field.DeclaringType!.FullName!).GetFields(StateContracts.Declared)
            .Any(its => Values.NameOf(its) == Values.NameOf(field));

    private async Task<List<string>> FindFaultsAsync(ClassPair[] pairs, Release[] releases, bool dropsUnknown)
    {
        List<string> faults = [];
        foreach ((ClassPair pair, int first) in pairs.SelectMany(pair => new[] { (pair, 0), (pair, 1) }))
        {
            List<string> stored = [];
            if (await FindLossAsync(pair, releases[first], releases[1 - first], stored, dropsUnknown) is not { } loss)
                continue;
            faults.Add($"ORLEANS_RAFT_PAIRS={pair.Seed} repeats this. Release {first} writes first.\n{loss}\n"
                + $"{string.Join('\n', stored)}\n{pair.Sources[first]}{pair.Sources[1 - first]}");
        }
        return faults;
    }

    private async Task<string?> FindLossAsync(
        ClassPair pair, Release first, Release second, List<string> stored, bool dropsUnknown)
    {
        var values = new Values(new Random(pair.Seed), pair.SharesObjects);
        (IBuild one, IBuild other) = (BuildOf(first), BuildOf(second));
        object? state = null;
        // GeneratedClassTests judges which states a release may refuse, and which numbers do not fit.
        if (await Record.ExceptionAsync(async () =>
        {
            stored.Add(await one.WriteAsync(values.Draw(GeneratedClassTests.TypeOf(pair, first))));
            state = await other.ReadAsync(stored[0]);
            // A changed struct is a new object, which gets the unknown members only by a declaration.
            bool mayChange = pair.Root is null && state is not ValueType;
            foreach (FieldInfo field in MemberIds.FieldsOf(mayChange ? state!.GetType() : typeof(object)))
                if (Lacks(first, field)) field.SetValue(state, values.Draw(field.FieldType));
            await one.ReadAsync(await BuildOf(second).WriteAsync(state, dropsUnknown: true));
            await BuildOf(first).WriteAsync(await one.ReadAsync(stored[0]), dropsUnknown: true);
        }) is not null) return null;

        try
        {
            stored.Add(await other.WriteAsync(state, dropsUnknown));
            foreach (IBuild build in new[] { one, other })
            {
                state = await build.ReadAsync(stored[^1]);
                // A constructor may object to the loss of a member that the other release is told to ignore.
                if (await Record.ExceptionAsync(() => build.WriteAsync(state, dropsUnknown: true)) is ArgumentException)
                    return null;
                stored.Add(await build.WriteAsync(state, dropsUnknown));
            }
            return await CompareAsync(one, stored[0], second) ?? await CompareAsync(other, stored[1], first);
        }
        catch (Exception failure) when (failure is ArgumentException or Newtonsoft.Json.JsonException)
        {
            return pair.IsLeftToJsonNet && failure.Message.Contains("[RemovedMembers]") ? null : $"{failure}";
        }

        IBuild BuildOf(Release release) => (IBuild)Activator.CreateInstance(
            typeof(Build<>).MakeGenericType(GeneratedClassTests.TypeOf(pair, release)), release)!;

        async Task<string?> CompareAsync(IBuild build, string written, Release lacking)
        {
            // A setter may compute another value at each read. So the release has one turn here too, but alone.
            string alone = await build.WriteAsync(await build.ReadAsync(written), dropsUnknown: true);
            string[] before = [.. FactsOf(await build.ReadAsync(alone), "", lacking, IsCompared)];
            string[] after = [.. FactsOf(await build.ReadAsync(stored[^1]), "", lacking, IsCompared)];
            _compared += before.Length;
            return before.Except(after).FirstOrDefault() is { } lost
                ? $"{lost} is not in {string.Join(' ', after)}" : null;

            bool IsCompared(FieldInfo field) => Counts(field, written, lacking);
        }
    }

    private interface IBuild
    {
        Task<object?> ReadAsync(string stored);

        Task<string> WriteAsync(object? state, bool dropsUnknown = false);
    }

    /// <summary>Is the holder of its state, as a grain's activation has one.</summary>
    private sealed class Build<T>(Release release) : IBuild
    {
        public async Task<object?> ReadAsync(string stored) =>
            await release.Silo.Json.DeserializeAsync<T>(new BinaryData(stored), default, holder: this);

        public async Task<string> WriteAsync(object? state, bool dropsUnknown)
        {
            BinaryData written =
                release.Silo.Json.SerializeFor(dropsUnknown ? UnknownMembers.LeftOut : this, (T?)state);
            await release.Silo.Json.Codecs.Names.SaveAsync(default);
            return written.ToString();
        }
    }
}
