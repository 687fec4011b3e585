using System.Security.Cryptography;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.EventSourcing;

/// <summary>A grain's serialized state after so many events.</summary>
/// <param name="Shape">Describes the classes that have made the state. Empty if that is not known, as for a snapshot of
/// version 0.3.0.</param>
/// <remarks>The shape has a row of its own. Version 0.3.0 has replaced records and left such rows behind, so the row
/// names its record by a hash.</remarks>
internal sealed record Snapshot(int Count, ReadOnlyMemory<byte> State, string[] Shape)
{
    /// <exception cref="InvalidDataException">The record has another format.</exception>
    public static Snapshot Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> record) =>
        RowFormat.Read(key, record, static reader => new Snapshot(reader.ReadInt32(), reader.ReadRun(), []));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Count);
        writer.WriteRun(State.Span);
    });
}

/// <param name="Record">The hash of the snapshot's record.</param>
internal sealed record ShapeRow(Guid Record, string[] Shape)
{
    public static Guid HashOf(ReadOnlyMemory<byte> record) => new(SHA256.HashData(record.Span).AsSpan(0, 16));

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static ShapeRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new ShapeRow(reader.ReadGuid(), reader.ReadList(static part => part.ReadString())));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteGuid(Record);
        writer.WriteList(Shape, writer.Write);
    });
}
