using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Providers;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.Server;

/// <summary>
/// Remembers the kinds of data that the serving builds have declared, and which of them the last build lacks. That
/// tells a rename from a rollback, from an earlier removal, and from a state that a grain makes itself. Thread-safe.
/// </summary>
/// <remarks>Each kind is a row with the key <c>declared/SERVICE/APPLICATION/FOLDER/PROVIDER/TYPE/STATE/CLASS</c>. It is
/// empty unless the kind is dropped. An application sees only its own rows, because the other silos of its cluster may
/// host other grains.</remarks>
internal sealed class DeclaredKinds(SiloStates states, IServiceProvider services)
{
    private const string Default = ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME;

    private readonly string _prefix = ProviderKeys.Prefix(
        "declared", services.GetCluster().ServiceId, services.GetService<IHostEnvironment>()?.ApplicationName ?? "");

    /// <summary>
    /// What this build declares, whichever provider keeps it. That includes the classes that this silo is told not to
    /// host, because another silo of the same build may host them.
    /// </summary>
    public DeclaredKind[] All => field ??=
    [
        .. Hosted,
        .. services.GetOptions<TypeManifestOptions>().InterfaceImplementations
            .Where(type => !type.IsAbstract && type.IsAssignableTo(typeof(IGrain)))
            .Except(services.GetOptions<GrainTypeOptions>().Classes).SelectMany(KindsOf),
    ];

    /// <summary>What this silo keeps in the store.</summary>
    public DeclaredKind[] Own => field ??= [.. Hosted.Where(IsInStore).Distinct()];

    private DeclaredKind[] Hosted => field ??=
    [
        .. services.GetOptions<GrainTypeOptions>().Classes.SelectMany(KindsOf),
        .. services.GetServices<OwnStreamProvider>().Select(provider => KindOf(DeclaredKind.Streams, provider.Name)),
        .. services.GetServices<OwnUnmovableProvider>()
            .Where(provider => provider.Name.StartsWith(ElsewhereRow.Journals, StringComparison.Ordinal))
            .Select(provider => KindOf(DeclaredKind.Journals, provider.Name[ElsewhereRow.Journals.Length..])),
    ];

    /// <returns>Each kind that a build has served with, and whether the build that has started last lacks it.</returns>
    public async Task<Dictionary<DeclaredKind, bool>> ReadAsync(Consistency consistency, CancellationToken token)
    {
        Dictionary<DeclaredKind, bool> stored = [];
        var options = new ScanOptions(Consistency: consistency);
        await foreach (KeyValueEntry row in services.GetStore().ScanAsync(KeyRange.Prefix(_prefix), options, token))
        {
            if (ProviderKeys.Describe(row.Key).Split('/')
                is [_, _, var service, _, var folder, var provider, var type, var name, var @class])
                stored[new(folder, new(service, provider, type, name), @class)] = !row.Value.IsEmpty;
        }
        return stored;
    }

    public async Task RecordAsync(CancellationToken token)
    {
        Dictionary<DeclaredKind, bool> stored = await ReadAsync(Consistency.Linearizable, token);
        var names = All.Select(kind => kind.Names).ToHashSet();
        // The marks come first, or a silo of this build could take one of its other new kinds for a rename.
        await PutAsync(stored.Keys.Where(kind => stored[kind] == names.Contains(kind.Names)));
        await PutAsync(Own.Except(stored.Keys));

        // These rows use the reserve, because even the writes that make room in a full store wait for them.
        Task PutAsync(IEnumerable<DeclaredKind> kinds) => Together.AllAsync(kinds.Select(kind => services.GetStore()
            .Transaction().UseReserve().Put(ProviderKeys.Encode($"{_prefix}{kind.Path}/{kind.Class}"),
                ProviderKeys.Encode(names.Contains(kind.Names) ? "" : "dropped")).CommitAsync(token)));
    }

    private IEnumerable<DeclaredKind> KindsOf(Type grain)
    {
        if (OtherProviders.IsOfOrleans(grain)) yield break;
        GrainType type = services.GetRequiredService<GrainTypeResolver>().GetGrainType(grain);
        foreach ((Type state, string name, string provider) in DeclaredState.StatesOf(grain))
        {
            bool hasOwnRows = DeclaredState.IsTransactional(state) && Has(ElsewhereRow.Transactions + provider);
            yield return Kind(hasOwnRows ? DeclaredKind.Transactional : DeclaredKind.Grains, provider, name, state);
        }
        if (DeclaredState.FindEventProvider(grain) is { } events)
        {
            // Orleans' own providers keep the log in a grain storage, and name that state after the grain's class.
            string storage = grain.GetCustomAttribute<StorageProviderAttribute>()?.ProviderName ?? Default;
            yield return Has(ElsewhereRow.Events + events)
                ? Kind(DeclaredKind.Events, events)
                : Kind(DeclaredKind.Grains, storage, grain.FullName!);
        }
        foreach (string name in DurableStates.NamesOf(grain)) yield return Kind(DeclaredKind.Journals, Default, name);
        if (grain.IsAssignableTo(typeof(IRemindable))) yield return Kind(DeclaredKind.Reminders, provider: "");

        DeclaredKind Kind(string folder, string provider, string name = "", Type? state = null) => new(
            folder, states.KindOf(provider, type, name),
            state is { ContainsGenericParameters: false } ? ProviderKeys.Part(ClassNames.AliasOf(state)) : "");
    }

    private DeclaredKind KindOf(string folder, string provider) =>
        new(folder, states.KindOf(provider, type: default, $"{folder}:{provider}"), Class: "");

    private bool IsInStore(DeclaredKind declared) => declared.Folder switch
    {
        DeclaredKind.Grains => states.OptionsOf(declared.Kind) is not null,
        DeclaredKind.Journals => declared.IsProvider || Has(ElsewhereRow.Journals + Default),
        DeclaredKind.Reminders =>
            services.GetServices<OwnProvider>().Any(own => own.Registration.ServiceType == typeof(IReminderTable)),
        _ => true,
    };

    private bool Has(string provider) => services.GetServices<OwnUnmovableProvider>().Contains(new(provider));
}
