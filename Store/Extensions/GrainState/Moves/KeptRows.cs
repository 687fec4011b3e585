using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The key under which another provider has stored a state.</summary>
/// <param name="Scheme">Names the rule by which that provider makes its keys.</param>
internal readonly record struct SourceKey(string Scheme, string Text);

/// <summary>A row of another provider, for grains that have not read it yet.</summary>
/// <param name="IsSpare">Whether a grain is known for the row. Any further grain with that key gets it too.</param>
/// <param name="Payload">The state as that provider has serialized it.</param>
internal sealed record KeptRow(string Description, bool IsSpare, byte[] Payload)
{
    public static KeptRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new KeptRow(reader.ReadString(), reader.ReadBoolean(), reader.ReadRun()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Description);
        writer.Write(IsSpare);
        writer.WriteRun(Payload);
    });
}

/// <summary>A kept row as it was read.</summary>
internal sealed record StoredKeptRow(byte[] Key, RecordVersion Version, KeptRow Row)
{
    /// <summary>The write that gives this row to a state that has none. It is refused if this row was discarded.</summary>
    /// <param name="write">An ordinary write of the payload.</param>
    public StateChange AdoptionBy(StateChange write) => write with
    {
        KeepsRow = true,
        IsImport = true,
        Also = new WritePlan().RequireVersion(Key, Version.Number, Reason.Move),
    };
}

/// <summary>The rows that one move has kept under their source's keys, because they do not show their grains.</summary>
/// <remarks>Invariant: a row's scheme is noted before the row is written, and rows are added only while the move
/// runs.</remarks>
internal sealed class KeptRows(IKeyValueStore store, RecordStore records, MoveKeys move)
{
    public byte[] KeyOf(SourceKey source) => move.Of($"kept/{source.Scheme}/{ProviderKeys.Part(source.Text)}");

    public async Task<string[]> ReadSchemesAsync(Consistency consistency, CancellationToken token)
    {
        byte[] prefix = move.Of("schemes/");
        return await store.ScanAsync(KeyRange.Prefix(prefix), new ScanOptions(Consistency: consistency), token)
            .Select(row => ProviderKeys.Describe(row.Key[prefix.Length..])).ToArrayAsync(token);
    }

    public Task NoteSchemeAsync(string scheme, CancellationToken token) =>
        store.PutAsync(move.Of($"schemes/{scheme}"), "1"u8.ToArray(), cancellationToken: token);

    public async Task<StoredKeptRow?> ReadAsync(byte[] key, CancellationToken token) =>
        await records.ReadAsync(key, token) is { Value: { } value } stored
            ? new StoredKeptRow(key, stored.Version, KeptRow.Decode(key, value))
            : null;

    /// <returns>False if the row has another version, or a condition has failed.</returns>
    public async Task<bool> TryWriteAsync(
        byte[] key, RecordVersion expected, KeptRow row, WritePlan also, CancellationToken token) =>
        (await records.WriteAsync(key, row.Encode(), expected, token, also: also)).Applied;

    public async Task<bool> TryDeleteAsync(StoredKeptRow kept, CancellationToken token) =>
        (await records.ClearAsync(kept.Key, kept.Version, delete: true, token)).Applied;

    public IAsyncEnumerable<byte[]> ListKeysAsync(CancellationToken token) => store
        .ScanAsync(KeyRange.Prefix(move.Of("kept/")), new ScanOptions { KeysOnly = true }, token)
        .Select(row => row.Key.ToArray());

    public async IAsyncEnumerable<StoredKeptRow> ListAsync([EnumeratorCancellation] CancellationToken token)
    {
        await foreach (byte[][] page in ListKeysAsync(token).Chunk(32))
        {
            foreach (StoredKeptRow? kept in await Together.AllAsync(page.Select(key => ReadAsync(key, token))))
                if (kept is not null) yield return kept;
        }
    }

    /// <summary>The move must have finished.</summary>
    /// <returns>How many rows were deleted.</returns>
    public async Task<long> DiscardAsync(Func<KeptRow, bool> discards, CancellationToken token)
    {
        long count = 0, left = 0;
        await foreach (StoredKeptRow[] page in ListAsync(token).Chunk(32))
        {
            int deleted = (await Together.AllAsync(
                page.Where(kept => discards(kept.Row)).Select(kept => TryDeleteAsync(kept, token)))).Count(done => done);
            (count, left) = (count + deleted, left + page.Length - deleted);
        }
        if (left == 0) await store.DeleteRangeAsync(KeyRange.Prefix(move.Of("schemes/")), default, token);
        return count;
    }
}
