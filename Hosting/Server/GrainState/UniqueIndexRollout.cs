using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// A silo cannot write states whose unique index it lacks. This class keeps a deployment that changes such an index
/// from causing that, and reports it after a rollback. Thread-safe.
/// </summary>
internal sealed partial class UniqueIndexRollout(SiloStates states, ILocalSiloDetails self,
    IClusterManifestProvider manifests, IClusterMembershipService membership, ILogger<UniqueIndexRollout> logger)
{
    private static readonly GrainType Publisher = GrainType.Create(ExpiryRulesAttribute.GrainTypeName);

    /// <summary>The classes that this silo has been asked to write, by their stored names.</summary>
    private readonly ConcurrentDictionary<string, Type> _written = [];

    private StateRows Rows => states.Rows;

    public static IEnumerable<string> NamesIn(StateRules? rules) =>
        rules?.Shapes.Where(shape => shape.IsUnique).Select(shape => shape.Name).Order(StringComparer.Ordinal)
        ?? Enumerable.Empty<string>();

    public void NoteWritten(string name, Type stateClass) => _written[name] = stateClass;

    /// <inheritdoc cref="AdmitAsync"/>
    public async Task CheckStartAsync(CancellationToken token)
    {
        try
        {
            // An unused store must stay empty, so that it can still be restored.
            foreach (StateRules rules in states.AllRules.Where(rules => NamesIn(rules).Any()))
                if ((await Rows.Catalog.ReadAsync(token)).Indexes is not []) await AdmitAsync(rules, token);
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }
    }

    /// <summary>Records this build's unique indexes of a class, so that a rollback to it is known as one.</summary>
    /// <exception cref="OrleansConfigurationException">The build is new, and lacks a unique index.</exception>
    public async Task AdmitAsync(StateRules rules, CancellationToken token)
    {
        string[] own = [.. NamesIn(rules)];
        // A build without unique indexes may always be the one from before the first.
        if (own is []) return;
        string name = await states.Names.FindAsync(rules.Class, token);
        string builds = $"{ProviderKeys.Root}indexes/{Rows.Service}/builds/{ProviderKeys.Part(name)}";
        byte[] key = ProviderKeys.Encode($"{builds}/{ProviderKeys.Part(string.Join('\n', own))}");
        if (await Rows.Store.GetAsync(key, default, token) is not null) return;
        string[] stored = [.. NamesIn(await Rows.Catalog.ReadAsync(token), name)];
        // Builds from before the first record may have had any of the indexes that existed then.
        byte[] earlierKey = ProviderKeys.Encode(builds);
        string[] earlier = await Rows.Store.GetAsync(earlierKey, default, token) is { } row
            ? RowFormat.Read(earlierKey, row, reader => reader.ReadList(_ => reader.ReadString()))
            : stored;
        if (stored.Except(own).FirstOrDefault() is { } lacked && own.Except(earlier).Any())
        {
            throw new OrleansConfigurationException($"This build lacks the unique index '{lacked}' of {name}, so it "
                + $"could not write those states. Run 'kv state drop {lacked}' before you deploy this build. To "
                + "replace the index, first deploy the new one beside it, and wait until that is ready.");
        }
        await Rows.Store.Transaction().UseReserve().RequireAbsent(earlierKey)
            .Put(earlierKey, RowFormat.Write(writer => writer.WriteList(earlier, writer.Write))).CommitAsync(token);
        await Rows.Store.Transaction().UseReserve().Put(key, "1"u8.ToArray()).CommitAsync(token);
    }

    /// <summary>Whether a further unique index must wait, because it would stop another silo's writes.</summary>
    public bool MustWait(IndexCatalog catalog, Type stateClass, IndexShape shape)
    {
        string[] stored = [.. NamesIn(catalog, shape.Class)];
        return shape.IsUnique && stored is not [] && !stored.Contains(shape.Name)
            && membership.CurrentSnapshot.Members.Values.Any(member => member.Status == SiloStatus.Active
                && !member.SiloAddress.Equals(self.SiloAddress) && WritesWithout(member.SiloAddress));

        bool WritesWithout(SiloAddress silo)
        {
            // A manifest comes a moment after its silo.
            if (!manifests.Current.Silos.TryGetValue(silo, out GrainManifest? manifest)) return true;
            return manifest.Grains.ContainsKey(Publisher) && stored.All(Has) && !Has(shape.Name);

            bool Has(string index) => new[] { shape.Class, ClassNames.AliasOf(stateClass) }.Any(name =>
                manifest.Grains[Publisher].Properties.ContainsKey(UniqueIndexesAttribute.PropertyOf(name, index)));
        }
    }

    /// <exception cref="InvalidOperationException">This silo cannot write some of its states.</exception>
    public void RequireWritable(IndexCatalog catalog)
    {
        foreach ((_, IndexShape shape, string[] kinds) in catalog.Indexes.Where(index => index.Shape.IsUnique))
        {
            Type? stateClass = _written.GetValueOrDefault(shape.Class)
                ?? kinds.Select(StateKind.Parse).Select(states.Classes.FindDeclared).OfType<Type>().FirstOrDefault();
            if (stateClass is null || NamesIn(states.RulesOf(stateClass)).Contains(shape.Name)) continue;
            throw new InvalidOperationException($"This silo cannot write the states of {shape.Class}, because it lacks "
                + $"their unique index '{shape.Name}'. Deploy a build that has it, or run: kv state drop {shape.Name}");
        }
    }

    private static IEnumerable<string> NamesIn(IndexCatalog catalog, string stateClass) => catalog.Indexes
        .Where(index => index.Shape.IsUnique && index.Shape.Class == stateClass)
        .Select(index => index.Shape.Name).Distinct();

    [LoggerMessage(513, LogLevel.Information, "This silo checks its unique indexes only after its start. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}

/// <summary>Shows a silo's unique indexes to the others, in its manifest.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class UniqueIndexesAttribute : Attribute, IGrainPropertiesProviderAttribute
{
    public static string PropertyOf(string stateClass, string index) => $"orleans-raft-unique {stateClass} {index}";

    public void Populate(
        IServiceProvider services, Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        foreach (StateRules rules in services.GetServices<StateRules>())
        {
            foreach (string index in UniqueIndexRollout.NamesIn(rules))
                properties[PropertyOf(ClassNames.AliasOf(rules.Class), index)] = "1";
        }
    }
}
