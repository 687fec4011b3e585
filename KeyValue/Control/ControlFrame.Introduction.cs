using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Goes before a <see cref="Redirect"/> and names the stores of the meta group's nodes. A node that was down when they
/// joined needs this to reach the controller, which is its only other source of new nodes.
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
