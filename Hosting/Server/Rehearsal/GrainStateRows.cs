using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>The rows of grain storage and of transactional state, for a rehearsal.</summary>
internal sealed class GrainStateRows(StateTrials trials, GrainClasses grains, Serializer serializer,
    Named<GrainStorageName> storages, IServiceProviderIsKeyedService registered, IOptions<TypeManifestOptions> manifest,
    IOptionsMonitor<OrleansRaftGrainStorageOptions> storageOptions,
    IOptionsMonitor<OrleansRaftTransactionalStateOptions> transactionalOptions) : IRehearsedRows
{
    private const string Unit = "state";

    private readonly string _states = $"{StateKind.Root}{trials.Shared.Service}/",
        _oldStates = $"{StateKind.OldRoot}{trials.Shared.Service}/";
    private readonly string _transactional = $"{ProviderKeys.Root}transactional/{trials.Shared.Service}/";
    private readonly Dictionary<(StateKind, bool IsTransactional), StateTrial?> _kinds = [];

    public bool Takes(string key) => key.StartsWith(_states, StringComparison.Ordinal)
        || key.StartsWith(_oldStates, StringComparison.Ordinal)
        || key.StartsWith(_transactional, StringComparison.Ordinal);

    public async ValueTask CheckAsync(string key, ReadOnlyMemory<byte> value)
    {
        bool isTransactional = key.StartsWith(_transactional, StringComparison.Ordinal);
        StateAddress? address = !isTransactional ? StateAddress.Parse(ProviderKeys.Encode(key))
            : key.Split('/') is [_, _, var service, var provider, _, var type, var grain, var name]
            ? new(new(service, provider, type, name), grain)
            : null;
        if (address is null && !ReservedKeyTable.IsBesideStates(key)) trials.Findings.CountUnknownKey();
        if (address is null || (address.OldHash is not null && trials.Shared.HasMovedKeys)
            || trials.Shared.ValueOf(key, value) is not { } stored) return;
        var subject = new Subject(Unit, address.Kind.Type, address.Key);
        ReadOnlyMemory<byte>[] versions = !isTransactional ? [stored]
            : serializer.Deserialize<TransactionalRecord>(stored) is { } record
            ? [.. record.Pending.Prepend(record.Committed).OfType<PreparedState>().Select(one => one.State)]
            : throw RowFormat.Unreadable(ProviderKeys.Encode(key));
        if (versions is []) return;
        if (!_kinds.TryGetValue((address.Kind, isTransactional), out StateTrial? trial))
            _kinds[(address.Kind, isTransactional)] = trial = FindTrial(address.Kind, isTransactional, versions[0]);
        await trials.AddAsync(trial, subject, address.Kind.Name, versions);
    }

    /// <returns>Null if no grain of this build would read such states.</returns>
    private StateTrial? FindTrial(StateKind kind, bool isTransactional, ReadOnlyMemory<byte> sample)
    {
        if (OptionsOf(kind.Provider, isTransactional) is not { } options
            || trials.FindGrainType(kind.Type) is not { } grain) return null;
        DeclaredState[] declared = [.. grains.FindStates(grain)];
        Type? type = Array.Find(declared, one =>
            ProviderKeys.Part(one.Name) == kind.Name && ProviderKeys.Part(one.Provider) == kind.Provider)?.StateClass;
        if (isTransactional)
        {
            return type is { IsGenericType: true }
                && type.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>)
                ? trials.Of(type.GenericTypeArguments[0], options, hasRules: false)
                : null;
        }
        // Orleans keeps a stream's subscriptions in the storage that is named like its provider.
        type ??= Array.Find(declared, one =>
            ProviderKeys.Part(one.Name) == kind.Name && !MemberIds.IsOwn(one.GrainClass))?.StateClass;
        // A grain may make a state itself. If it declares one of that class instead, the state was renamed.
        type ??= FindNoted(kind, options, sample) is { } noted && !declared.Any(one => one.StateClass == noted) ? noted
            : null;
        return type is null ? null : trials.Of(type, options);
    }

    private OrleansRaftStateOptions? OptionsOf(string provider, bool isTransactional)
    {
        if (!isTransactional) return storages.Find(provider) is { } storage ? storageOptions.Get(storage.Name) : null;
        if (ProviderKeys.TextOf(provider) is not { } name
            || !registered.IsKeyedService(typeof(ITransactionalStateStorageFactory), name))
            return null;
        // Another provider of this name leaves these options without a serializer.
        OrleansRaftTransactionalStateOptions options = transactionalOptions.Get(name);
        return options.GrainStorageSerializer is null ? null : options;
    }

    private Type? FindNoted(StateKind kind, OrleansRaftStateOptions options, ReadOnlyMemory<byte> sample) =>
        trials.Shared.NoteOf(kind) is not { } name ? null
        : manifest.Value.WellKnownTypeAliases.GetValueOrDefault(name)
            ?? trials.Json.Codecs.Resolve(name)
            ?? ApplicationCode.ResultOf(() => options.Deserialize<object>(sample)?.GetType());
}
