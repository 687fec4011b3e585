using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Knows beside which kind of states the receipts of each grain type lie. Thread-safe.</summary>
/// <remarks>
/// Invariant: a type's place never changes. The first silo that needs one stores it, so a later build finds the
/// receipts even if it has added or removed states.
/// </remarks>
/// <param name="keyOf">The row of a type's place. Null for that of receipts; staged calls have their own.</param>
internal sealed class ReceiptPlaces(IKeyValueStore store, Func<StateKind, byte[]>? keyOf = null)
{
    private readonly ConcurrentDictionary<string, StateKind> _known = [];

    /// <param name="proposal">A kind of states of the grain type.</param>
    public async ValueTask<StateKind> FindAsync(StateKind proposal)
    {
        if (_known.TryGetValue(proposal.Type, out StateKind known)) return known;
        byte[] key = keyOf?.Invoke(proposal)
            ?? ProviderKeys.Encode($"{ProviderKeys.Root}receipts/{proposal.Service}/{proposal.Type}");
        VersionedValue? row;
        while ((row = await store.ReadAsync(key, default)) is null)
        {
            await new WritePlan().RequireAbsent(key, Reason.Receipt).Put(key, Encode(proposal), Reason.Receipt)
                .CommitAsync(store, default);
        }
        return _known[proposal.Type] = Decode(key, row.Value);
    }

    public static byte[] Encode(StateKind place) => RowFormat.Write(writer => writer.Write(place.Prefix));

    public static StateKind Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => StateKind.Parse(reader.ReadString()));
}
