using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>
/// Some of the states that grains have read from the other provider. A source that does not list them all is another
/// database than that provider's, or only a part of it.
/// </summary>
internal static class ReadSample
{
    /// <summary>A state replaces the one that has its slot, which bounds the rows.</summary>
    private const uint Slots = 4096;

    /// <summary>Adds to an import that the other provider has the state, or no longer has it.</summary>
    public static WritePlan Note(WritePlan import, MoveRows move, StateRecord state, bool exists)
    {
        uint slot = (state.Grain.GetUniformHashCode() ^ StableHash.ComputeHash(state.Name)) % Slots;
        byte[] key = [.. move.SamplePrefix, .. ProviderKeys.Encode($"{slot:x3}")];
        return exists ? import.Put(key, Encode(state), Reason.Move) : import.Delete(key, Reason.Move);
    }

    public static ValueTask<List<StateRecord>> ReadAsync(IKeyValueStore store, MoveRows move, CancellationToken token) =>
        store.ScanAsync(KeyRange.Prefix(move.SamplePrefix), default, token)
            .Select(row => Decode(row.Key, row.Value)).ToListAsync(token);

    public static byte[] Encode(StateRecord state) => RowFormat.Write(writer =>
    {
        writer.WriteRun(state.Grain.Type.AsSpan());
        writer.WriteRun(state.Grain.Key.AsSpan());
        writer.Write(state.Name);
    });

    public static StateRecord Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new StateRecord(
            new GrainId(new GrainType(reader.ReadRun()), new IdSpan(reader.ReadRun())), reader.ReadString()));
}
