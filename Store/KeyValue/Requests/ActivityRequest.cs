using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A batch of <see cref="RequestKind.Maintain"/> that asks a node for its <see cref="NodeActivity"/>. Its first byte is
/// no <see cref="MaintenanceStep"/>, so older nodes answer Malformed.
/// </summary>
/// <param name="Since">
/// In milliseconds since 1970. A negative time counts back from the end of the node's last slice, so that it does not
/// depend on the caller's clock.
/// </param>
internal sealed record ActivityRequest(NodeName Node, byte Span, long Since, int MostKeys)
{
    private const byte Mark = 0x80;

    /// <summary>Null for any other request.</summary>
    public static ActivityRequest? Decode(in GroupRequest request)
    {
        if (request.Kind != RequestKind.Maintain || request.Batch.Span is not [Mark, var span, .. var rest])
            return null;
        var reader = new ByteReader(rest);
        return reader.TryUInt64(out ulong since) && reader.TryUInt32(out uint keys) && !reader.IsAtEnd
            ? new(new NodeName(Encoding.UTF8.GetString(reader.Rest)), span, (long)since, (int)keys)
            : null;
    }

    public GroupRequest Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Bytes([Mark, Span]);
        buffer.UInt64((ulong)Since);
        buffer.UInt32((uint)MostKeys);
        buffer.Bytes(Encoding.UTF8.GetBytes(Node.Value));
        return new GroupRequest(RequestKind.Maintain, buffer.ToArray());
    }
}
