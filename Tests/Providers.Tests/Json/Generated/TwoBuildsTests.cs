using System.Reflection;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Raft.Testing;
using Orleans.Serialization;
using Orleans.Storage;
using Xunit.Abstractions;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>A deployment and its rollback, for generated changes of a state, an event or a journal's value, with each
/// serializer.</summary>
/// <remarks>Both builds run at once, without silos. <see cref="TwoDeploymentsTests"/> has fewer changes, and real
/// silos.</remarks>
[Collection(nameof(SharedCluster))]
[Trait(Tier.Name, Tier.All)]
public sealed class TwoBuildsTests(SharedCluster cluster, ITestOutputHelper output)
{
    private const int ChangesInTest = 150, MostChanges = 3000;

    public static TheoryData<int> Parts =>
        [.. Enumerable.Range(0, Effort.Of(1, thorough: MostChanges / ChangesInTest))];

    [Theory, MemberData(nameof(Parts))]
    public async Task The_build_or_a_write_is_refused_or_each_value_is_one_that_a_program_has_put_there(int part)
    {
        ChangedClass[] changes = [.. Enumerable.Range(part * ChangesInTest, ChangesInTest)
            .Select(n => new ChangedClass(unchecked((Effort.Seed * MostChanges) + n)))];
        string name = $"BuildsOf{changes[0].Namespace}";
        var old = new Release(name, changes.Select(change => change.SourceOf(change.Old)), cluster.Silo);
        var next = new Release(name, changes.Select(change => change.SourceOf(change.New)), cluster.Silo);

        List<string> outcomes = [], faults = [];
        foreach (ChangedClass change in changes)
        {
            if (await Record.ExceptionAsync(async () => outcomes.Add(await PlayAsync(change, old, next)))
                is not { } fault)
                continue;
            faults.Add($"{fault.Message} {change}");
        }

        output.WriteLine(string.Join(", ", outcomes.CountBy(outcome => outcome)));
        Assert.True(faults is [], $"{faults.Count} changes fail:\n{string.Join('\n', faults.Take(8))}");
        Assert.Equal(["build refused", "served", "write refused"], outcomes.Distinct().Order());
    }

    private async Task<string> PlayAsync(ChangedClass change, Release oldRelease, Release newRelease)
    {
        var row = new Row(new(change));
        Build old = BuildOf(change, change.Old, oldRelease, row), next = BuildOf(change, change.New, newRelease, row);
        Assert.Null(await old.StartAsync());
        await old.WriteAsync(old.NewObject(), round: 1);
        if (await next.StartAsync() is { } refusal)
        {
            Assert.False(change.MustStart, refusal);
            return "build refused";
        }

        // The old build still runs, and they take turns.
        string outcome = "served";
        foreach ((int round, Build build) in new[] { (2, next), (3, old), (4, next), (5, old) })
        {
            object read = await build.ReadAsync();
            object written = change.IsEvent || (round == 5 && change.WhenReplaced != "Keep") ? build.NewObject()
                : round == 5 ? Copy(read)
                : read;
            try
            {
                await build.WriteAsync(written, round, isReplaced: written != read);
            }
            catch (Exception failure) when (build == old && failure.Message.Contains("othing was written"))
            {
                outcome = "write refused";
            }
        }
        await next.ReadAsync();

        Build rolledBack = BuildOf(change, change.Old, oldRelease, row);
        string? ofRollback = await rolledBack.StartAsync();
        if (change.Format == StoredFormat.Json || change.IsEvent) Assert.Null(ofRollback);
        if (ofRollback is null) await rolledBack.ReadAsync();
        return outcome;

        static object Copy(object value) => typeof(object)
            .GetMethod(nameof(MemberwiseClone), BindingFlags.NonPublic | BindingFlags.Instance)!.Invoke(value, null)!;
    }

    private Build BuildOf(ChangedClass change, ChangedClass.Version version, Release release, Row row)
    {
        Type type = release.ResolveType($"{change.Namespace}.State");
        JsonSilo silo = release.NewSilo(service: change.Namespace);
        var options = new OrleansRaftGrainStorageOptions
        {
            GrainStorageSerializer = change.Format switch
            {
                StoredFormat.Json => silo.Json,
                StoredFormat.Binary => new OrleansGrainStorageSerializer(release.Binary),
                StoredFormat.Text =>
                    ActivatorUtilities.CreateInstance<SystemTextJsonGrainStorageSerializer>(cluster.Silo),
                _ => new JsonGrainStorageSerializer(
                    new OrleansJsonSerializer(silo.GetRequiredService<IOptions<OrleansJsonSerializerOptions>>())),
            },
        };
        options.TypeCheck = silo.NewTypeCheck([options.RootOf(type, isRewritten: !change.IsEvent)]);
        return (Build)Activator.CreateInstance(typeof(Build<>).MakeGenericType(type), change, version, options, row)!;
    }

    /// <summary>The stored bytes, and the value that a program has put there for each meaning.</summary>
    private sealed class Row(PutValues values)
    {
        public BinaryData Bytes { get; set; } = BinaryData.Empty;

        public PutValues Values => values;
    }

    private abstract class Build
    {
        /// <returns>Why the build is refused; null if it serves.</returns>
        public abstract Task<string?> StartAsync();

        public abstract object NewObject();

        /// <summary>Also compares each member with what the programs have put there.</summary>
        public abstract Task<object> ReadAsync();

        /// <summary>Gives each member a value that names its meaning and the round.</summary>
        public abstract Task WriteAsync(object state, int round, bool isReplaced = true);
    }

    private sealed class Build<T>(
        ChangedClass change, ChangedClass.Version version, OrleansRaftGrainStorageOptions options, Row row) : Build
    {
        public override async Task<string?> StartAsync()
        {
            try
            {
                await options.TypeCheck!.RecordAsync(default);
                return null;
            }
            catch (OrleansConfigurationException refusal)
            {
                return refusal.Message;
            }
        }

        public override object NewObject() => RuntimeHelpers.GetUninitializedObject(typeof(T));

        public override async Task<object> ReadAsync()
        {
            object state = (await options.DeserializeAsync<T>(row.Bytes, default, holder: this))!;
            row.Values.Check(version, state);
            return state;
        }

        public override async Task WriteAsync(object state, int round, bool isReplaced)
        {
            PutValues.Fill(version, state, round);
            BinaryData bytes = options.Serialize((T)state, holder: change.IsEvent ? null : this);
            await options.SaveNamesAsync(options.RootOf(typeof(T), isRewritten: !change.IsEvent), default);

            row.Bytes = bytes;
            row.Values.RecordStored(version, round, isReplaced);
        }
    }
}
