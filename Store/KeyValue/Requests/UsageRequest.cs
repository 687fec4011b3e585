using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A batch of <see cref="RequestKind.Maintain"/> that only reads. It asks a node for its <see cref="DirectoryUsage"/>,
/// or its replica for a <see cref="UsagePage"/>. Its first byte is no <see cref="MaintenanceStep"/>, so older nodes
/// answer Malformed.
/// </summary>
/// <param name="Prefix">What the keys of the measured rows begin with.</param>
/// <param name="From">Where the page begins; null to ask for the directory.</param>
internal sealed record UsageRequest(NodeName Node, byte[] Prefix, UsagePlace? From)
{
    private const byte Mark = 0x82;
    private const byte ForDirectory = 0xFF;

    /// <summary>Null for any other request.</summary>
    public static UsageRequest? Decode(in GroupRequest request)
    {
        if (request.Kind != RequestKind.Maintain
            || request.Batch.Span is not [Mark, (< ColumnFamilies.Count or ForDirectory) and var family, .. var rest])
            return null;
        var reader = new ByteReader(rest);
        return reader.TryBlock(out ReadOnlySpan<byte> prefix) && reader.TryBlock(out ReadOnlySpan<byte> key)
            && !reader.IsAtEnd
            ? new(new NodeName(Encoding.UTF8.GetString(reader.Rest)), prefix.ToArray(),
                family == ForDirectory ? null : new UsagePlace((ColumnFamily)family, key.ToArray()))
            : null;
    }

    public GroupRequest Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Bytes([Mark, (byte?)From?.Family ?? ForDirectory]);
        buffer.Block(Prefix);
        buffer.Block(From?.Key);
        buffer.Bytes(Encoding.UTF8.GetBytes(Node.Value));
        return new GroupRequest(RequestKind.Maintain, buffer.ToArray());
    }
}

/// <summary>A place among a group's rows, which are ordered by their family first.</summary>
internal sealed record UsagePlace(ColumnFamily Family, byte[] Key);

/// <summary>The sizes of some of a group's rows.</summary>
/// <param name="RangeVersion">Differs between two pages if the group has split or merged in between.</param>
/// <param name="GroupBytes">The bytes of all the group's keys and values.</param>
/// <param name="Next">Null after the last page.</param>
internal sealed record UsagePage(
    ulong RangeVersion, long GroupBytes, IReadOnlyList<PrefixRows> Prefixes, UsagePlace? Next = null);

/// <param name="Bytes">The bytes of the keys and values.</param>
/// <param name="EntryBytes">Those of them that belong to the entries of grains' collections.</param>
internal sealed record PrefixRows(byte[] Prefix, ColumnFamily Family, long Count, long Bytes, long EntryBytes = 0);

/// <summary>The sizes of the files in a node's data directory, which add up to its size.</summary>
/// <param name="RowBytes">The files of the disk engine, and the snapshots.</param>
/// <param name="LogBytes">The part of the log's files that a restart would need.</param>
/// <param name="SpareLogBytes">The rest of the log's files: entries that are no longer needed, and empty space.</param>
internal sealed record DirectoryUsage(long RowBytes, long LogBytes, long SpareLogBytes, long OtherBytes);
