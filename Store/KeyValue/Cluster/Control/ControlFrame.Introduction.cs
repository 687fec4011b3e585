using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Sent before a <see cref="Redirect"/> to give the receiver the store ids of the meta group's nodes. A node normally
/// learns about new nodes from the controller. But if the meta group's nodes joined while it was down, it needs their
/// ids before it can reach the controller at all.
/// </summary>
internal sealed record Introduction(IReadOnlyList<FormationNode> Nodes) : ControlMessage;

/// <content>The bytes of an <see cref="Introduction"/>. Nodes of version 0.1.0 never get one.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, Introduction introduction)
    {
        buffer.Byte((byte)Kind.Introduction);
        foreach (FormationNode node in introduction.Nodes)
        {
            buffer.Name(node.Name);
            buffer.Guid(node.Store.Value);
        }
    }

    private static Introduction? ReadIntroduction(ref ByteReader reader)
    {
        List<FormationNode> nodes = [];
        while (!reader.IsAtEnd)
        {
            if (!reader.TryName(out NodeName name) || !reader.TryGuid(out Guid store)) return null;
            nodes.Add(new FormationNode(name, new StoreId(store)));
        }
        return new Introduction(nodes);
    }
}
