using System.Runtime.CompilerServices;
using System.Text;
using Azure;
using Azure.Data.Tables;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>
/// Orleans' Azure Table storage has the partition key <c>SERVICE_TYPE_KEY</c>, and the state's name as the row key. An
/// underscore in them can also stand for a slash, a backslash, <c>#</c> or <c>?</c>.
/// </summary>
internal sealed class TableSource(TableClient table) : StateSource
{
    /// <summary>Orleans divides a state among so many properties.</summary>
    private const int MostParts = 15;

    /// <param name="grain">What follows <c>SERVICE_</c> in the partition key.</param>
    public static ListedState Describe(string grain, string name, KnownState[] known)
    {
        (KnownState State, GrainId Grain)[] candidates = [.. known
            .Where(state => SourceKeys.ForTable(state.Name) == name)
            .Select(state => (State: state, Start: SourceKeys.ForTable($"{state.GrainType}/")))
            .Where(one => grain.Length > one.Start.Length && grain.StartsWith(one.Start, StringComparison.Ordinal))
            .Select(one => (one.State, GrainId.Create(one.State.GrainType, IdSpan.Create(grain[one.Start.Length..]))))];
        return new ListedState($"'{name}' of {grain}", candidates, [.. candidates.Select(one => one.State)])
        {
            IsKeyUnclear = Array.Exists(candidates, one => $"{one.Grain.Key}".AsSpan().ContainsAny('_', '\ufffd')),
            MayBeShared = name.Contains('_', StringComparison.Ordinal),
        };
    }

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        string prefix = SourceKeys.ForTable($"{serviceId}_");
        await foreach (Page<TableEntity> page in table
            .QueryAsync<TableEntity>(filter: (string?)null, maxPerPage: 1000, ["PartitionKey", "RowKey"], token)
                .AsPages(after))
        {
            ListedState[] own = [.. page.Values.Where(row => row.PartitionKey.StartsWith(prefix, StringComparison.Ordinal))
                .Select(row => Describe(row.PartitionKey[prefix.Length..], row.RowKey, known) with
                {
                    Row = new SourceRow(
                        new SourceKey(SourceKeys.AzureTable, $"{row.PartitionKey[prefix.Length..]}/{row.RowKey}"),
                        reading => ReadAsync(row, reading)),
                })];
            yield return new StatePage(own, page.ContinuationToken) { Foreign = page.Values.Count - own.Length };
        }
    }

    private static IEnumerable<object> PartsOf(TableEntity row, string name) => Enumerable.Range(0, MostParts)
        .Select(part => row.TryGetValue(part == 0 ? name : $"{name}{part}", out object? value) ? value : null)
            .OfType<object>();

    private async Task<byte[]?> ReadAsync(TableEntity listed, CancellationToken token)
    {
        if (await table.GetEntityIfExistsAsync<TableEntity>(listed.PartitionKey, listed.RowKey, cancellationToken: token)
            is not { HasValue: true, Value: { } row }) return null;
        byte[] bytes =
            [.. PartsOf(row, "Data").SelectMany(part => part as byte[] ?? Convert.FromBase64String((string)part))];
        return bytes is [] ? Encoding.UTF8.GetBytes(string.Concat(PartsOf(row, "StringData"))) : bytes;
    }
}
