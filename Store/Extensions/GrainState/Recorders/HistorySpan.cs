using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Says that every version that was replaced from <paramref name="Since"/> on stays for <paramref name="Keep"/>. A
/// history that was made longer has several spans. The catalog has room for the last, and a row holds the others.
/// </summary>
/// <param name="Epoch">It holds only while the <see cref="RecordedKind"/> has this epoch.</param>
internal sealed record HistorySpan(string Prefix, long Epoch, DateTimeOffset Since, TimeSpan Keep)
{
    /// <summary>Lists all spans of a history, the present one too.</summary>
    public static async Task<HistorySpan[]> ListAsync(StateRows rows, Recorder history, CancellationToken token)
    {
        byte[] key = KeyOf(rows, history);
        HistorySpan[] stored = await rows.Store.GetAsync(key, default, token) is { } row ? Decode(key, row) : [];
        return
        [
            .. stored.Where(span => span.Epoch == history.Find(span.Prefix)?.Epoch)
                .Select(span => span.Keep > history.Keep ? span with { Keep = history.Keep } : span),
            .. history.Kinds.Where(kind => kind.Since is not null)
                .Select(kind => new HistorySpan(kind.Prefix, kind.Epoch, kind.Since!.Value, history.Keep)),
        ];
    }

    /// <summary>Adds the spans to a change of the catalog that makes histories longer.</summary>
    public static async Task KeepAsync(
        StateRows rows, IndexCatalog before, IndexCatalog after, StoreTransaction change, CancellationToken token)
    {
        foreach (Recorder old in before.Recorders)
        {
            if (Array.Find(after.Recorders, old.IsSame) is not { } next || next.Keep <= old.Keep) continue;
            change.Put(KeyOf(rows, old), Encode([.. (await ListAsync(rows, old, token))
                .DistinctBy(span => (span.Prefix, span.Keep))
                .Select(span => span with { Epoch = next.Find(span.Prefix)!.Epoch })]));
        }
    }

    public static HistorySpan[] Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, static reader => reader.ReadList(static span =>
            new HistorySpan(span.ReadString(), span.ReadNumber(), span.ReadExactTime(), new(span.ReadNumber()))));

    public static byte[] Encode(HistorySpan[] spans) => RowFormat.Write(writer => writer.WriteList(spans, span =>
    {
        writer.Write(span.Prefix);
        writer.WriteNumber(span.Epoch);
        writer.WriteExactTime(span.Since);
        writer.WriteNumber(span.Keep.Ticks);
    }));

    private static byte[] KeyOf(StateRows rows, Recorder history) =>
        ProviderKeys.Encode($"{ProviderKeys.Root}indexes/{rows.Service}/spans/{ProviderKeys.Part(history.Class)}");
}
