using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Reads what histories and feeds have stored, with the states' classes.</summary>
internal sealed class RecordedStates(SiloStates states)
{
    private const int PageVersions = 256;
    private const int PageBytes = 4 << 20;

    private StateRows Rows => states.Rows;

    /// <returns>Null if this silo does not have the storage.</returns>
    public async Task<VersionPage<T>?> ReadAsync<T>(VersionQuery query, CancellationToken token)
    {
        StateAddress address = states.AddressOf(query.Provider, new(query.Grain, query.Name));
        if (states.OptionsOf(address.Kind) is null) return null;
        if (states.RulesOf<T>() is { History: not null } rules)
        {
            // An unused store must stay empty, so that it can still be restored.
            if (await Rows.Layout.IsUnusedAsync(token)) return new([], HasMore: false);
            await states.Recorders.RegisterAsync(rules, token);
        }
        // A state that a move has kept under another key has no row until it is first read.
        await states.StoreOf(query.Provider).AdoptAsync<T>(new(query.Grain, query.Name), token);
        var history = new StateHistory(Rows, address);
        try
        {
            if (query.Moment is not { } moment) return await ListAsync<T>(history, address, query.Before ?? long.MaxValue, token);
            return new(await history.FindAsOfAsync(moment, token) is { } found ? [await DescribeAsync<T>(history, address, found, token)] : [],
                HasMore: false);
        }
        catch (NoHistoryException missing)
        {
            // A client could not read an exception of that class.
            throw new InvalidOperationException(missing.Message);
        }
    }

    /// <returns>Null if nothing is known of the grain's type here, so that the id may be a mistake.</returns>
    public async Task<long?> EraseAsync(GrainId grain, CancellationToken token)
    {
        var filter = new StateFilter(Rows.Service, Type: ProviderKeys.Part(grain.Type.AsSpan()), Key: ProviderKeys.Part(grain.Key.AsSpan()));
        long count = await StateHistory.EraseAllAsync(Rows.Store, filter, _ => Rows, token);
        return count > 0 || states.Classes.HasGrainType(grain.Type) || await new StateBrowser(Rows.Store).KindsAsync(filter, token).AnyAsync(token)
            ? count
            : null;
    }

    /// <returns>A <see cref="StateChanged{TState}"/>; null if this silo does not know the state's class.</returns>
    public async Task<object?> DecodeAsync(byte[] stored, CancellationToken token)
    {
        var change = FeedEvent.Decode(stored);
        return await FindRulesAsync(change.State.Kind, token) is { } rules ? await rules.DecodeAsync(this, change, token) : null;
    }

    public async Task<object> DecodeAsync<T>(FeedEvent change, CancellationToken token)
    {
        StateAddress address = change.State;
        (ReadOnlyMemory<byte>? value, bool isNewer) = await change.ReadValueAsync(Rows.Records, token);
        return new StateChanged<T>((await states.FindIdAsync(address, token)).Id, ProviderKeys.TextOf(address.Kind.Name) ?? address.Kind.Name,
            change.Version, (StateChangeKind)change.Cause, change.Time, value is { } bytes ? await DeserializeAsync<T>(address, bytes, token) : default)
        {
            IsStateNewer = isNewer,
        };
    }

    /// <summary>The feed's own class comes first, because the grain class that declared the state may have been removed.</summary>
    private async ValueTask<StateRules?> FindRulesAsync(StateKind kind, CancellationToken token)
    {
        if (kind.Service != Rows.Service || states.OptionsOf(kind) is null) return null;
        foreach (Recorder recorder in Rows.Catalog.Known.RecordersOf(kind))
            if (await states.FindRulesAsync(recorder.Class, token) is { } rules) return rules;
        return await states.FindRulesAsync(kind, token);
    }

    private async Task<VersionPage<T>> ListAsync<T>(StateHistory history, StateAddress address, long before, CancellationToken token)
    {
        List<StateVersion<T>> page = [];
        long bytes = 0;
        await foreach (KeptVersion version in history.ListAsync(before, PageVersions, token))
        {
            page.Add(await DescribeAsync<T>(history, address, version, token));
            if ((bytes += version.Bytes ?? 0) >= PageBytes) break;
        }
        return new([.. page], HasMore: page.Count == PageVersions || bytes >= PageBytes);
    }

    private async Task<StateVersion<T>> DescribeAsync<T>(StateHistory history, StateAddress address, KeptVersion version, CancellationToken token) =>
        await history.ReadValueAsync(version, token) is { } value
            ? new(version.Version, version.WrittenAt, IsCleared: false, await DeserializeAsync<T>(address, value, token))
            : new(version.Version, version.WrittenAt, IsCleared: true, State: default);

    private async ValueTask<T?> DeserializeAsync<T>(StateAddress address, ReadOnlyMemory<byte> value, CancellationToken token)
    {
        try
        {
            return await states.OptionsOf(address.Kind)!.DeserializeAsync<T>(value, token);
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            throw new InvalidDataException($"A version of the state {address} cannot be read as {typeof(T)}: {failure.Message}");
        }
    }
}
