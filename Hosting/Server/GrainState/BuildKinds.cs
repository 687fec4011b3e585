using System.Reflection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.Server;

/// <summary>Finds the kinds of data that this build's grain classes and providers declare. Thread-safe.</summary>
internal sealed class BuildKinds(SiloStates states, GrainTypeResolver grainTypes, IOptions<GrainTypeOptions> hosted,
    IOptions<TypeManifestOptions> manifest, IEnumerable<OwnProvider> providers,
    IEnumerable<OwnStreamProvider> streamProviders, IEnumerable<OwnUnmovableProvider> otherProviders)
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    /// <summary>What this build declares, whichever provider keeps it. That includes the classes that this silo is told
    /// not to host, because another silo of the same build may host them.</summary>
    public DeclaredKind[] All => field ??= [.. Hosted, .. UnhostedClasses.SelectMany(KindsOf)];

    /// <summary>What this silo's grains and providers declare, whichever provider keeps it.</summary>
    public DeclaredKind[] Hosted => field ??=
    [
        .. hosted.Value.Classes.SelectMany(KindsOf),
        .. streamProviders.Select(provider => KindOfProvider(DeclaredKind.Streams, provider.Name)),
        .. JournalProviders.Select(name => KindOfProvider(DeclaredKind.Journals, name)),
    ];

    /// <summary>What this silo keeps in the store.</summary>
    public DeclaredKind[] Own => field ??= [.. Hosted.Where(IsInStore).Distinct()];

    /// <summary>The grain classes of this build, including those that this silo is told not to host.</summary>
    public IEnumerable<Type> Classes => hosted.Value.Classes.Concat(UnhostedClasses);

    private IEnumerable<Type> UnhostedClasses => manifest.Value.InterfaceImplementations
        .Where(type => !type.IsAbstract && type.IsAssignableTo(typeof(IGrain)))
        .Except(hosted.Value.Classes);

    private IEnumerable<string> JournalProviders => otherProviders
        .Where(provider => provider.Name.StartsWith(ElsewhereRow.Journals, StringComparison.Ordinal))
        .Select(provider => provider.Name[ElsewhereRow.Journals.Length..]);

    /// <summary>The type of a grain class, as a part of a key.</summary>
    public string PartOf(Type grain) => ProviderKeys.Part(grainTypes.GetGrainType(grain).AsSpan());

    private IEnumerable<DeclaredKind> KindsOf(Type grain)
    {
        if (OtherProviders.IsOfOrleans(grain)) yield break;
        GrainType type = grainTypes.GetGrainType(grain);
        foreach ((Type state, string name, string provider) in DeclaredState.StatesOf(grain))
        {
            bool hasOwnRows = DeclaredState.IsTransactional(state) && Has(ElsewhereRow.Transactions + provider);
            string folder = hasOwnRows ? DeclaredKind.Transactional : DeclaredKind.Grains;
            yield return WithClass(Kind(folder, provider, name), state, ClassNames.AliasOf);
        }
        foreach ((string name, string storage, Type key, Type value) in DeclaredCollection.AllOf(grain))
        {
            DeclaredKind entries = Kind(DeclaredKind.Entries, "", name) with { Storage = ProviderKeys.Part(storage) };
            yield return WithClass(entries, value, ClassNames.AliasOf);
            yield return WithClass(entries with { Folder = DeclaredKind.EntryKeys }, key, EntryKeyType.SignatureOf);
        }
        if (DeclaredState.FindEventProvider(grain) is { } events)
        {
            // Orleans' own providers keep the log in a grain storage, and name that state after the grain's class.
            string storage = grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName ?? Default;
            DeclaredKind log = Has(ElsewhereRow.Events + events)
                ? Kind(DeclaredKind.Events, events)
                : Kind(DeclaredKind.Grains, storage, grain.FullName!);
            yield return log with { Values = [.. DeclaredState.JournaledTypesOf(grain)] };
        }
        foreach (string name in DurableStates.NamesOf(grain))
        {
            // The kind without a name is the whole journal.
            Type[] values = name == "" ? [.. DurableStates.ValuesOf(grain)] : [];
            yield return Kind(DeclaredKind.Journals, Default, name) with { Values = values };
        }
        if (grain.IsAssignableTo(typeof(IRemindable))) yield return Kind(DeclaredKind.Reminders, provider: "");

        DeclaredKind Kind(string folder, string provider, string name = "") =>
            new(folder, states.KindOf(provider, type, name), Class: "");
    }

    private static DeclaredKind WithClass(DeclaredKind kind, Type type, Func<Type, string> nameOf) =>
        kind with { Class = type.ContainsGenericParameters ? "" : ProviderKeys.Part(nameOf(type)), Values = [type] };

    private DeclaredKind KindOfProvider(string folder, string provider) =>
        new(folder, states.KindOf(provider, type: default, $"{folder}:{provider}"), Class: "");

    private bool IsInStore(DeclaredKind declared) => declared.Folder switch
    {
        DeclaredKind.Grains => states.OptionsOf(declared.Kind) is not null,
        _ when declared.Storage is { } storage =>
            states.OptionsOf(declared.Kind with { Provider = storage }) is not null,
        DeclaredKind.Journals => declared.IsProvider || Has(ElsewhereRow.Journals + Default),
        DeclaredKind.Reminders => providers.Any(own => own.Registration.ServiceType == typeof(IReminderTable)),
        _ => true,
    };

    private bool Has(string provider) => otherProviders.Contains(new(provider));
}
