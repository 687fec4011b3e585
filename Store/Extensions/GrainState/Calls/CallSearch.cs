using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>One search for the waiting calls of a service. It reads no states, and skips their histories.</summary>
internal sealed class CallSearch(IKeyValueStore store, CallKeys keys, Consistency consistency)
{
    private const int PageKeys = 256, PageKeysAmongHistories = 8, BucketLength = 3;

    /// <summary>How many pages of keys were read. It is 0 if no grain has ever staged or got a call.</summary>
    public int Pages { get; private set; }

    /// <summary>Describes a row that was skipped because it cannot be read; null if there was none.</summary>
    public string? Damage { get; private set; }

    /// <summary>The calls of one sender to one target come in their order.</summary>
    public async IAsyncEnumerable<WaitingCall> ListAsync([EnumeratorCancellation] CancellationToken token)
    {
        List<string> prefixes = await store
            .ScanAsync(KeyRange.Prefix(keys.Places), new(Consistency: consistency), token)
            .Select(row => ReceiptPlaces.Decode(row.Key, row.Value).Prefix).ToListAsync(token);
        if (prefixes is []) yield break;
        foreach (string prefix in prefixes.Append(keys.Repeated))
        {
            await foreach (KeyRange run in FindRunsAsync(prefix, token))
            {
                await foreach (KeyValueEntry row in store.ScanAsync(run, new(CallKeys.Family, consistency), token))
                    if (Read(row) is { } call) yield return call;
            }
        }
    }

    private static bool IsCall(ReadOnlyMemory<byte> key) => HistoryKey.IsOfCall(key.Span);

    /// <summary>Finds ranges that have only calls. A bucket's calls come before its histories.</summary>
    private async IAsyncEnumerable<KeyRange> FindRunsAsync(
        string prefix, [EnumeratorCancellation] CancellationToken token)
    {
        var rest = KeyRange.Prefix(prefix);
        for (int limit = PageKeys; ;)
        {
            Pages++;
            List<ReadOnlyMemory<byte>> page = await store
                .ScanAsync(rest, new(CallKeys.Family, consistency, limit) { KeysOnly = true }, token)
                .Select(row => row.Key).ToListAsync(token);
            for (int first = page.FindIndex(IsCall); first >= 0;)
            {
                int end = page.FindIndex(first, key => !IsCall(key));
                yield return new KeyRange(page[first], KeyRange.NextKey(page[(end < 0 ? page.Count : end) - 1].Span));
                first = end < 0 ? -1 : page.FindIndex(end, IsCall);
            }
            if (page.Count < limit) yield break;
            ReadOnlyMemory<byte> last = page[^1];
            int bucketEnd = Math.Min(last.Length, prefix.Length + BucketLength);
            rest = rest with
            {
                Start = IsCall(last) ? KeyRange.NextKey(last.Span) : KeyRange.Prefix(last[..bucketEnd]).End,
            };
            limit = IsCall(last) ? PageKeys : PageKeysAmongHistories;
        }
    }

    private WaitingCall? Read(KeyValueEntry row)
    {
        try
        {
            return IsCall(row.Key)
                ? new WaitingCall(row.Key.ToArray(), StagedCall.Decode(row.Key, row.Value), row.Value.ToArray())
                : null;
        }
        catch (InvalidDataException damage)
        {
            Damage = damage.Message;
            return null;
        }
    }
}
