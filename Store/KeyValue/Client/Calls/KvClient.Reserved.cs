using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <content>
/// Keeps applications away from the providers' rows. The client does that, because a silo cannot tell an application's
/// write from that of a provider in the same process.
/// </content>
public sealed partial class KvClient
{
    // The same client for the other kind of caller.
    private KvClient? _twin;

    private bool IsForApplications { get; init; }

    /// <summary>The same client, but it refuses to write reserved keys, and its reads of ranges skip them.</summary>
    internal KvClient ForApplications() => IsForApplications ? this : Twin();

    /// <summary>The same client, for providers and operators' tools, which reach all keys.</summary>
    internal KvClient ForProviders() => IsForApplications ? Twin() : this;

    private KvClient Twin() => Volatile.Read(ref _twin) ?? LazyInitializer.EnsureInitialized(ref _twin,
        () => new KvClient(this, Options) { IsForApplications = !IsForApplications, _twin = this });

    private bool Skips(KeyRange range) => IsForApplications && ReservedKeys.AreSkippedIn(range);

    private bool Refuses(ReadOnlyMemory<byte> key) =>
        IsForApplications && ReservedKeys.Contains(key.Span) && !ProviderStore.IsCalling;

    private bool Refuses(KeyRange range) => ReservedKeys.Contains(range) && Refuses(range.Start);

    private bool Refuses(IReadOnlyList<WriteOperation> writes)
    {
        for (int i = 0; IsForApplications && i < writes.Count; i++)
            if (Refuses(writes[i].Key)) return true;
        return false;
    }

    private static Task<T> RefuseReservedAsync<T>() => Task.FromException<T>(ReservedKeys.Refusal());

    private async IAsyncEnumerable<KeyValueEntry> ScanPartsAsync(
        KeyRange range, ScanOptions options, [EnumeratorCancellation] CancellationToken token)
    {
        int found = 0;
        foreach (KeyRange part in ReservedKeys.PartsToRead(new KeyRange(Copy(range.Start), Copy(range.End)), options))
        {
            ScanOptions rest = options.Limit == 0 ? options : options with { Limit = options.Limit - found };
            await foreach (KeyValueEntry row in ScanCoreAsync(part.Start, part.End, rest, token))
            {
                yield return row;
                if (++found == options.Limit) yield break;
            }
        }
    }

    private async Task<long> CountPartsAsync(KeyRange range, ReadOptions options, CancellationToken token)
    {
        long count = 0;
        foreach (KeyRange part in ReservedKeys.Spare(new KeyRange(Copy(range.Start), Copy(range.End))))
            count += await CountCoreAsync(part, options, token);
        return count;
    }
}
