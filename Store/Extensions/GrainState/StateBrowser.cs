using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Chooses states by parts of their keys. Null stands for any.</summary>
internal sealed record StateFilter(
    string? Service = null, string? Provider = null, string? Type = null, string? Name = null, string? Key = null)
{
    public bool Takes(StateKind kind) => (Service ?? kind.Service) == kind.Service
        && (Provider ?? kind.Provider) == kind.Provider && (Type ?? kind.Type) == kind.Type
        && (Name ?? kind.Name) == kind.Name;

    public bool Takes(StateAddress address) => Takes(address.Kind) && (Key ?? address.Key) == address.Key;
}

/// <summary>Finds the states of all services without knowing their classes.</summary>
internal sealed class StateBrowser(IKeyValueStore store)
{
    /// <summary>Most callers stop after a few states, and a page of the store may hold many thousands.</summary>
    private const int PageRows = 1024;

    /// <summary>
    /// Lists rows in the order of their keys, the cleared ones too. It reads all states that have their old keys, and
    /// a row that moves meanwhile may come twice.
    /// </summary>
    /// <param name="after">The key of a row that was listed; null for the start.</param>
    public async IAsyncEnumerable<(StateAddress Address, KeyValueEntry Row)> ListAsync(
        StateFilter filter, bool keysOnly, byte[]? after = null,
        [EnumeratorCancellation] CancellationToken token = default)
    {
        bool isPastOld = after is not null && StateAddress.Parse(after) is { OldHash: null };
        if (!isPastOld)
        {
            await foreach (var found in ScanOldAsync(filter.Service, keysOnly, after, token))
                if (filter.Takes(found.Address)) yield return found;
        }
        await foreach (StateKind kind in KindsAsync(filter, token))
        {
            if (filter.Key is null)
            {
                await foreach (var found in ScanAsync(kind.Prefix, keysOnly, isPastOld ? after : null, token))
                    yield return found;
            }
            else if (new StateAddress(kind, filter.Key) is var address
                && await store.GetAsync(address.RowKey, default, token) is { } row)
            {
                yield return (address, new KeyValueEntry(address.RowKey, row));
            }
        }
    }

    /// <summary>Lists the states that still have the keys of 0.2.0, and leaves out strays.</summary>
    /// <param name="service">Null for all services.</param>
    public async IAsyncEnumerable<(StateAddress Address, KeyValueEntry Row)> ScanOldAsync(
        string? service, bool keysOnly, byte[]? after, [EnumeratorCancellation] CancellationToken token)
    {
        (string? last, bool hasMoved) = (null, false);
        await foreach (var found in
            ScanAsync(StateKind.OldRoot + (service is null ? "" : $"{service}/"), keysOnly, after, token))
        {
            if (found.Address.Kind.Service is var own && own != last)
                (last, hasMoved) = (own, await StateLayout.Of(store, own).ReadAsync(token) == LayoutStage.Moved);
            if (!hasMoved) yield return found;
        }
    }

    /// <summary>Lists the kinds that have rows in the new layout. It reads one row of each.</summary>
    public async IAsyncEnumerable<StateKind> KindsAsync(
        StateFilter filter, [EnumeratorCancellation] CancellationToken token)
    {
        var rest = KeyRange.Prefix(StateKind.Root);
        while (await store.ScanAsync(rest, new ScanOptions(Limit: 1) { KeysOnly = true }, token).ToArrayAsync(token)
            is [var row])
        {
            if (ProviderKeys.Describe(row.Key).Split('/')
                is [_, _, var service, var provider, var type, var name, _, ..]
                && new StateKind(service, provider, type, name) is var kind
                && row.Key.Span.StartsWith(ProviderKeys.Encode(kind.Prefix)))
            {
                // A grain without states has the heads of its collections where no provider has any.
                if (provider != "" && filter.Takes(kind)) yield return kind;
                rest = rest with { Start = KeyRange.Prefix(kind.Prefix).End };
            }
            else
            {
                rest = rest with { Start = KeyRange.NextKey(row.Key.Span) };
            }
        }
    }

    /// <summary>Lists the states below a prefix, and leaves out guards and other rows.</summary>
    public async IAsyncEnumerable<(StateAddress Address, KeyValueEntry Row)> ScanAsync(
        string prefix, bool keysOnly, byte[]? after, [EnumeratorCancellation] CancellationToken token)
    {
        var range = KeyRange.Prefix(prefix);
        if (after.AsSpan().SequenceCompareTo(range.End.Span) >= 0) yield break;
        if (after.AsSpan().SequenceCompareTo(range.Start.Span) >= 0)
            range = range with { Start = KeyRange.NextKey(after) };
        var options = new ScanOptions(Limit: PageRows) { KeysOnly = keysOnly, WithVersions = true };
        for (int count = PageRows; count == PageRows;)
        {
            (count, ReadOnlyMemory<byte> last) = (0, default);
            await foreach (KeyValueEntry row in store.ScanAsync(range, options, token))
            {
                (count, last) = (count + 1, row.Key);
                if (StateAddress.Parse(row.Key.Span) is { } address) yield return (address, row);
            }
            range = range with { Start = KeyRange.NextKey(last.Span) };
        }
    }

    /// <summary>The grain's id. A part is null if only its shortened form is stored.</summary>
    public async ValueTask<(byte[]? Type, byte[]? Key)> FindIdAsync(StateAddress address, CancellationToken token) =>
        address.IsShortened && await store.GetAsync(address.IdKey, default, token) is { } row
            ? address.DecodeId(row)
            : (ProviderKeys.BytesOf(address.Kind.Type), ProviderKeys.BytesOf(address.Key));
}
