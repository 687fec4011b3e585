using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>"I joined while you were away, and hold this replica of the meta group." See <see cref="MissedJoins"/>.</summary>
/// <param name="ExpelledCount">How many nodes the sender knows to be expelled by recoveries.</param>
internal sealed record Newcomer(NodeName Name, ReplicaId Replica, ulong ExpelledCount) : ControlMessage
{
    /// <summary>The members with the sender, in place of an earlier disk of its name. Sorted by name.</summary>
    public FormationNode[] AddTo(IEnumerable<FormationNode> members, StoreId store) =>
    [
        .. members.Where(member => member.Name != Name && member.Store != store)
            .Append(new FormationNode(Name, store)).OrderBy(member => member.Name),
    ];
}

/// <content>The bytes of a <see cref="Newcomer"/>. Nodes before version 0.4.0 refuse it as an unknown type.</content>
internal static partial class ControlFrame
{
    private static void Write(ByteBuffer buffer, Newcomer newcomer)
    {
        buffer.Byte((byte)Kind.Newcomer);
        buffer.Name(newcomer.Name);
        buffer.Varint(newcomer.Replica.Value);
        buffer.Varint(newcomer.ExpelledCount);
    }

    private static Newcomer? ReadNewcomer(ref ByteReader reader) =>
        reader.TryName(out NodeName name) && reader.TryVarint(out ulong replica) && reader.TryVarint(out ulong expelled)
            ? new Newcomer(name, new ReplicaId(replica), expelled)
            : null;
}
