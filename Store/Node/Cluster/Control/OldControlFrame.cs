using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads the binary body of a <see cref="ControlFrame"/>: kind u8, fields. Integers are varints.
/// </summary>
/// <remarks>
/// A node of 0.8.0 sends this form while its level is unknown or below 7, and so do its seeds, whose store stays at
/// level 1. It switches to records for each member that has sent it one. A node that it has removed, or does not know
/// as a member yet, cannot make it switch, so all kinds of message must be read. This program sends only records, so
/// the release after 0.9.0 can delete this class.
/// </remarks>
internal static partial class OldControlFrame
{
    public const byte PlainVersion = 3;

    // For orders that include the cluster's feature level.
    public const byte VersionWithLevel = 4;

    public enum Kind : byte
    {
        Report = 1,
        Orders = 2,
        Redirect = 3,
        Dismissal = 4,
        MergePart = 5,
        MergeReply = 6,
        StepsCall = 7,
        StepsReply = 8,
        Introduction = 9,
        SpaceNotice = 10,
        Recovery = 11,
        NodeNotice = 12,
        Outlook = 13,
        Newcomer = 14,
        MergeChanges = 15,
        StrainNotice = 16,
        Probe = 17,
        ProbeEcho = 18,
    }

    public enum OrderKind : byte
    {
        AddLearner = 1,
        Promote = 2,
        RemoveReplica = 3,
        Transfer = 4,
        Split = 5,
        Retire = 6,
        Freeze = 7,
        Abandon = 8,
        Thaw = 9,
    }

    public static bool IsOld(byte version) => version is PlainVersion or VersionWithLevel;

    public static FrameStatus TryRead(ref ByteReader reader, byte version, out ControlMessage? message)
    {
        message = null;
        if (!reader.TryByte(out byte kind)) return FrameStatus.Truncated;
        message = (Kind)kind switch
        {
            Kind.Orders => ReadOrders(ref reader, version == VersionWithLevel),
            _ when version == VersionWithLevel => null,
            Kind.Report => ReadReport(ref reader),
            Kind.Redirect => ReadRedirect(ref reader),
            Kind.Dismissal => TryReadToDo(ref reader, out List<Decision> toDo) ? new Dismissal(toDo) : null,
            Kind.MergePart => ReadMergePart(ref reader),
            Kind.MergeChanges => ReadMergeChanges(ref reader),
            Kind.MergeReply => ReadMergeReply(ref reader),
            Kind.StepsCall => ReadStepsCall(ref reader),
            Kind.StepsReply => ReadStepsReply(ref reader),
            Kind.Introduction => ReadIntroduction(ref reader),
            Kind.SpaceNotice => ReadSpaceNotice(ref reader),
            Kind.Recovery => ReadRecovery(ref reader),
            Kind.NodeNotice => ReadNodeNotice(ref reader),
            Kind.Outlook => ReadOutlook(ref reader),
            Kind.Newcomer => ReadNewcomer(ref reader),
            Kind.StrainNotice => ReadStrainNotice(ref reader),
            Kind.Probe or Kind.ProbeEcho => ReadProbe(ref reader, (Kind)kind),
            _ => null,
        };
        return message is not null ? FrameStatus.Ok
            : Enum.IsDefined((Kind)kind) ? FrameStatus.Malformed : FrameStatus.UnknownType;
    }

    private static NodeReport? ReadReport(ref ByteReader reader)
    {
        if (!reader.TryVarint(out ulong boot) || !reader.TryVarint(out ulong number)
            || !reader.TryVarint(out ulong controller) || !reader.TryVarint(out ulong revision)
            || !reader.TryText(out string zone) || !reader.TryFlag(out bool isFull)
            || !reader.TryCount(out int groupCount))
            return null;
        var groups = new List<GroupReport>();
        for (int i = 0; i < groupCount; i++)
        {
            if (!TryReadGroup(ref reader, out GroupReport? group)) return null;
            groups.Add(group);
        }
        if (!reader.TryCount(out int leftCount)) return null;
        var left = new List<GroupId>();
        for (int i = 0; i < leftCount; i++)
        {
            if (!reader.TryGroup(out GroupId group)) return null;
            left.Add(group);
        }
        if (!reader.TryCount(out int leaderlessCount)) return null;
        var leaderless = new List<ReplicaSighting>();
        for (int i = 0; i < leaderlessCount; i++)
        {
            if (!reader.TryGroup(out GroupId group) || !reader.TryVarint(out ulong replica)
                || !reader.TryVarint(out ulong version))
                return null;
            leaderless.Add(new ReplicaSighting(group, new ReplicaId(replica), version));
        }
        if (!reader.TryCount(out int joiningCount)) return null;
        var joining = new List<FormationNode>();
        for (int i = 0; i < joiningCount; i++)
        {
            if (!reader.TryName(out NodeName name) || !reader.TryGuid(out Guid store)) return null;
            joining.Add(new FormationNode(name, new StoreId(store)));
        }
        if (ReadTroubles(ref reader, out int level) is not { } troubles) return null;
        var map = new MapRevision(new Term(controller), revision);
        return new NodeReport(boot, number, map, zone, isFull, groups, left, leaderless, joining)
        {
            MergeTroubles = troubles,
            Level = level,
        };
    }

    private static bool TryReadGroup(ref ByteReader reader, [NotNullWhen(true)] out GroupReport? group)
    {
        group = null;
        if (!reader.TryDescriptor(out GroupDescriptor? descriptor) || !reader.TryVarint(out ulong term)
            || !reader.TryPositive(out long bytes) || !reader.TryPositive(out long keys)
            || !reader.TryUInt64(out ulong rate) || !TryReadOptional(ref reader, out byte[]? splitKey)
            || !reader.TryCount(out int count))
            return false;
        var members = new List<ModelMember>();
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryVarint(out ulong id) || !reader.TryFlag(out bool isCaughtUp)
                || !reader.TryVarint(out ulong unheard) || unheard > int.MaxValue)
                return false;
            members.Add(new ModelMember(new ReplicaId(id), isCaughtUp, TimeSpan.FromMilliseconds((long)unheard)));
        }
        if (!TryReadProgress(ref reader, out MergeProgress merges)) return false;
        group = new GroupReport(descriptor, new Term(term), bytes, keys,
            BitConverter.Int64BitsToDouble((long)rate), splitKey, members)
        {
            Merges = merges,
        };
        return true;
    }

    private static Orders? ReadOrders(ref ByteReader reader, bool hasLevel)
    {
        if (!reader.TryVarint(out ulong controller) || !reader.TryVarint(out ulong boot)
            || !reader.TryVarint(out ulong number) || !reader.TryVarint(out ulong since)
            || !reader.TryVarint(out ulong revision) || !reader.TryCount(out int nodeCount))
            return null;
        var nodes = new List<NodeRow>();
        for (int i = 0; i < nodeCount; i++)
        {
            if (!MetaRows.TryRead(ref reader, out NodeRow? node)) return null;
            nodes.Add(node);
        }
        if (!reader.TryCount(out int groupCount)) return null;
        var groups = new List<GroupDescriptor>();
        for (int i = 0; i < groupCount; i++)
        {
            if (!reader.TryDescriptor(out GroupDescriptor? group)) return null;
            groups.Add(group);
        }
        if (!TryReadToDo(ref reader, out List<Decision> toDo) || ReadMerged(ref reader) is not { } merged
            || !reader.TryGroup(out GroupId next)) return null;
        ulong above = 0;
        if (hasLevel && (!reader.TryVarint(out above) || above > int.MaxValue)) return null;
        return new Orders(new Term(controller), boot, number, since, revision, nodes, groups, toDo)
        {
            Merged = merged,
            NextGroup = next.Value,
            Level = hasLevel ? (int)above - 1 : null,
        };
    }

    private static bool TryReadToDo(ref ByteReader reader, out List<Decision> toDo)
    {
        toDo = [];
        if (!reader.TryCount(out int count)) return false;
        for (int i = 0; i < count; i++)
        {
            if (ReadOrder(ref reader) is not { } order) return false;
            toDo.Add(order);
        }
        return true;
    }

    private static Redirect? ReadRedirect(ref ByteReader reader)
    {
        if (!reader.TryFlag(out bool hasLeader)) return null;
        NodeName? leader = null;
        if (hasLeader)
        {
            if (!reader.TryName(out NodeName name)) return null;
            leader = name;
        }
        return reader.TryDescriptor(out GroupDescriptor? meta) ? new Redirect(leader, meta) : null;
    }

    private static Decision? ReadOrder(ref ByteReader reader)
    {
        if (!reader.TryByte(out byte kind) || !reader.TryGroup(out GroupId group)) return null;
        if ((OrderKind)kind == OrderKind.Transfer)
            return reader.TryName(out NodeName to) ? new TransferDecision(group, to, Decision.OrderedReason) : null;
        if (!reader.TryVarint(out ulong first)) return null;
        switch ((OrderKind)kind)
        {
            case OrderKind.AddLearner:
                return reader.TryName(out NodeName node)
                    ? new AddLearnerDecision(group, first, node, InsteadOf: null, Decision.OrderedReason)
                    : null;
            case OrderKind.Promote:
                return reader.TryVarint(out ulong learner) && reader.TryVarint(out ulong removed)
                    ? new PromoteDecision(
                        group, first, new ReplicaId(learner), new ReplicaId(removed), Decision.OrderedReason)
                    : null;
            case OrderKind.RemoveReplica:
                return reader.TryVarint(out ulong leaving)
                    ? new RemoveReplicaDecision(group, first, new ReplicaId(leaving), Decision.OrderedReason)
                    : null;
            case OrderKind.Split:
                return TryReadOptional(ref reader, out byte[]? key) && reader.TryGroup(out GroupId child)
                    ? new SplitDecision(group, first, key, Decision.OrderedReason) { Child = child }
                    : null;
            case OrderKind.Retire:
                return reader.TryVarint(out ulong version)
                    ? new RetireDecision(group, new ReplicaId(first), version)
                    : null;
            case OrderKind.Freeze:
                return reader.TryVarint(out ulong rangeVersion) && reader.TryGroup(out GroupId target)
                    && reader.TryName(out NodeName targetNode)
                    ? new FreezeDecision(group, new MergeId(first), rangeVersion, target, targetNode)
                    : null;
            case OrderKind.Abandon: return new AbandonDecision(group, new MergeId(first));
            case OrderKind.Thaw: return new ThawDecision(group, new MergeId(first));
            default: return null;
        }
    }

    private static bool TryReadOptional(ref ByteReader reader, out byte[]? bytes)
    {
        bytes = null;
        if (!reader.TryFlag(out bool has)) return false;
        if (!has) return true;
        if (!reader.TryBlock(out ReadOnlySpan<byte> read)) return false;
        bytes = read.ToArray();
        return true;
    }
}
