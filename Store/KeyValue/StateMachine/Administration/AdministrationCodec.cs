using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Encodes administrators' requests and answers. Both start with a version byte. A request then has a repeat flag, its
/// kind and its fields. An answer has a status, a text, groups, nodes and, optionally, the controller's activity.
/// </summary>
internal static class AdministrationCodec
{
    /// <summary>Marks a request for the ages of decisions, and an answer with them. Programs before 0.6.0 read neither.</summary>
    private const byte BalanceWithAges = 2;

    private const byte Version = 1;
    private const byte NoLeader = 0;
    private const byte HasLeader = 1;

    private enum Kind : byte
    {
        ListGroups = 1,
        ListNodes = 2,
        Split = 3,
        GrowGroups = 4,
        MoveReplica = 5,
        TransferLeader = 6,
        DrainNode = 7,
        RemoveNode = 8,
        ReplaceNode = 9,
        SwitchBalance = 10,
        BalanceStatus = 11,
        MergeGroups = 12,
        Recover = 13,
        UpgradeStatus = 14,
        FinishUpgrade = 15,
    }

    public static byte[] Encode(AdministrationRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var buffer = new ByteBuffer();
        buffer.Byte(Version);
        buffer.Flag(request.IsRepeat);
        buffer.Byte((byte)KindOf(request));
        WriteFields(buffer, request);
        return buffer.ToArray();
    }

    /// <summary>Decodes a request; false if the bytes are malformed or have another format version.</summary>
    public static bool TryDecodeRequest(ReadOnlySpan<byte> bytes, out AdministrationRequest request)
    {
        request = new BalanceStatusRequest();
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte version) || version != Version || !reader.TryFlag(out bool isRepeat)
            || !reader.TryByte(out byte kind) || ReadRequest((Kind)kind, ref reader) is not { } read
            || !reader.IsAtEnd)
            return false;
        request = read with { IsRepeat = isRepeat };
        return true;
    }

    public static byte[] Encode(AdministrationAnswer answer)
    {
        ArgumentNullException.ThrowIfNull(answer);
        var buffer = new ByteBuffer();
        buffer.Byte(Version);
        buffer.Byte((byte)answer.Status);
        buffer.Text(answer.Text);
        buffer.Varint((ulong)answer.Groups.Count);
        foreach (GroupOverview group in answer.Groups) Write(buffer, group);
        buffer.Varint((ulong)answer.Nodes.Count);
        foreach (NodeOverview node in answer.Nodes)
        {
            buffer.Name(node.Name);
            buffer.Text(node.Zone);
            buffer.Byte((byte)node.State);
            buffer.Varint((ulong)node.Replicas);
            buffer.Varint((ulong)node.Leaders);
            buffer.Varint((ulong)node.Bytes);
        }
        buffer.Byte(answer.Balance switch { null => 0, { Ages: null } => 1, _ => BalanceWithAges });
        if (answer.Balance is { } balance)
        {
            buffer.Flag(balance.IsOn);
            buffer.Texts(balance.UnderWay);
            buffer.Texts(balance.Recent);
            if (balance.Ages is { } ages) buffer.Varint((ulong)ages.Count);
            foreach (TimeSpan age in balance.Ages ?? []) buffer.UInt32((uint)Math.Clamp(age.TotalSeconds, 0, uint.MaxValue));
        }
        // Programs of version 0.1.0 never ask for a plan, so they never get these bytes.
        if (answer.Recovery is { } plan)
        {
            buffer.Texts(plan.Lines);
            buffer.Text(plan.Consent);
            buffer.Texts([.. plan.Lost.Select(node => node.Value)]);
        }
        return buffer.ToArray();
    }

    /// <summary>Decodes an answer; false if the bytes are malformed or have another format version.</summary>
    public static bool TryDecodeAnswer(ReadOnlySpan<byte> bytes, out AdministrationAnswer answer)
    {
        answer = new AdministrationAnswer(AdministrationStatus.Refused, "");
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte version) || version != Version || !reader.TryByte(out byte status)
            || status > (byte)AdministrationStatus.Refused || !reader.TryText(out string text)
            || !TryReadGroups(ref reader, out GroupOverview[] groups)
            || !TryReadNodes(ref reader, out NodeOverview[] nodes)
            || !TryReadBalance(ref reader, out BalanceOverview? balance))
            return false;
        answer = new AdministrationAnswer((AdministrationStatus)status, text)
        {
            Groups = groups,
            Nodes = nodes,
            Balance = balance,
        };
        if (reader.IsAtEnd) return true;
        if (!reader.TryTexts(out string[] lines) || !reader.TryText(out string consent)
            || !reader.TryTexts(out string[] lost)) return false;
        answer = answer with { Recovery = new RecoveryPlan(lines, consent, [.. lost.Select(n => new NodeName(n))]) };
        return reader.IsAtEnd;
    }

    private static Kind KindOf(AdministrationRequest request) => request switch
    {
        ListGroupsRequest => Kind.ListGroups,
        ListNodesRequest => Kind.ListNodes,
        BalanceStatusRequest => Kind.BalanceStatus,
        SplitRequest => Kind.Split,
        MergeGroupsRequest => Kind.MergeGroups,
        GrowGroupsRequest => Kind.GrowGroups,
        MoveReplicaRequest => Kind.MoveReplica,
        TransferLeaderRequest => Kind.TransferLeader,
        DrainNodeRequest => Kind.DrainNode,
        RemoveNodeRequest => Kind.RemoveNode,
        ReplaceNodeRequest => Kind.ReplaceNode,
        SwitchBalanceRequest => Kind.SwitchBalance,
        RecoverRequest => Kind.Recover,
        UpgradeStatusRequest => Kind.UpgradeStatus,
        FinishUpgradeRequest => Kind.FinishUpgrade,
        _ => throw new InvalidOperationException($"{request.GetType().Name} has no encoding."),
    };

    private static void WriteFields(ByteBuffer buffer, AdministrationRequest request)
    {
        switch (request)
        {
            case SplitRequest split: buffer.Block(split.Key.Span); break;
            case MergeGroupsRequest merge:
                buffer.Varint(merge.Left.Value);
                buffer.Varint(merge.Right.Value);
                break;
            case GrowGroupsRequest grow: buffer.Varint((ulong)Math.Max(0, grow.Target)); break;
            case MoveReplicaRequest move:
                buffer.Varint(move.Group.Value);
                buffer.Name(move.From);
                buffer.Name(move.To);
                break;
            case TransferLeaderRequest transfer:
                buffer.Varint(transfer.Group.Value);
                buffer.Name(transfer.Node);
                break;
            case DrainNodeRequest drain:
                buffer.Name(drain.Node);
                buffer.Flag(drain.Undo);
                break;
            case RemoveNodeRequest remove: buffer.Name(remove.Node); break;
            case ReplaceNodeRequest replace:
                buffer.Name(replace.Node);
                if (replace.Store is { } store) buffer.Guid(store.Value);
                break;
            case BalanceStatusRequest { WithAges: true }: buffer.Byte(BalanceWithAges); break;
            case SwitchBalanceRequest balance: buffer.Flag(balance.On); break;
            case RecoverRequest recover:
                buffer.Flag(recover.Group is not null);
                if (recover.Group is { } group) buffer.Varint(group.Value);
                if (recover.Consent is { } consent) buffer.Text(consent);
                break;
            case FinishUpgradeRequest { Level: > FeatureLevel.Release040 } finish: buffer.Byte((byte)finish.Level); break;
        }
    }

    private static bool TryReadBalance(ref ByteReader reader, out BalanceOverview? balance)
    {
        balance = null;
        if (!reader.TryByte(out byte form) || form > BalanceWithAges) return false;
        if (form == 0) return true;
        if (!reader.TryFlag(out bool isOn) || !reader.TryTexts(out string[] underWay) || !reader.TryTexts(out string[] recent)) return false;
        balance = new BalanceOverview(isOn, underWay, recent);
        if (form != BalanceWithAges) return true;
        if (!reader.TryPositive(out long count) || count > recent.Length) return false;
        List<TimeSpan> ages = [];
        while (ages.Count < count && reader.TryUInt32(out uint seconds)) ages.Add(TimeSpan.FromSeconds(seconds));
        balance = balance with { Ages = ages };
        return ages.Count == count;
    }

    /// <summary>Version 0.4.0 names no level, and means its own.</summary>
    private static FinishUpgradeRequest? ReadFinish(ref ByteReader reader) =>
        !reader.TryByte(out byte level) ? new() { Level = FeatureLevel.Release040 }
        : level > FeatureLevel.Release040 && level <= FeatureLevel.Highest.Number ? new() { Level = level }
        : null;

    private static AdministrationRequest? ReadRequest(Kind kind, ref ByteReader reader)
    {
        switch (kind)
        {
            case Kind.ListGroups: return new ListGroupsRequest();
            case Kind.ListNodes: return new ListNodesRequest();
            case Kind.BalanceStatus: return new BalanceStatusRequest { WithAges = reader.Rest is [BalanceWithAges] && reader.TryByte(out _) };
            case Kind.UpgradeStatus: return new UpgradeStatusRequest();
            case Kind.FinishUpgrade: return ReadFinish(ref reader);
            case Kind.Split:
                return reader.TryBlock(out ReadOnlySpan<byte> key) ? new SplitRequest(key.ToArray()) : null;
            case Kind.MergeGroups:
                return reader.TryGroup(out GroupId left) && reader.TryGroup(out GroupId right)
                    ? new MergeGroupsRequest(left, right)
                    : null;
            case Kind.GrowGroups:
                return reader.TryVarint(out ulong target) && target <= int.MaxValue
                    ? new GrowGroupsRequest((int)target)
                    : null;
            case Kind.MoveReplica:
                return reader.TryGroup(out GroupId moved) && reader.TryName(out NodeName from)
                    && reader.TryName(out NodeName to)
                    ? new MoveReplicaRequest(moved, from, to)
                    : null;
            case Kind.TransferLeader:
                return reader.TryGroup(out GroupId led) && reader.TryName(out NodeName leader)
                    ? new TransferLeaderRequest(led, leader)
                    : null;
            case Kind.DrainNode:
                return reader.TryName(out NodeName drained) && reader.TryFlag(out bool undo)
                    ? new DrainNodeRequest(drained, undo)
                    : null;
            case Kind.RemoveNode:
                return reader.TryName(out NodeName removed) ? new RemoveNodeRequest(removed) : null;
            case Kind.ReplaceNode:
                return ReadReplace(ref reader);
            case Kind.SwitchBalance:
                return reader.TryFlag(out bool on) ? new SwitchBalanceRequest(on) : null;
            case Kind.Recover: return ReadRecover(ref reader);
            default: return null;
        }
    }

    private static ReplaceNodeRequest? ReadReplace(ref ByteReader reader)
    {
        if (!reader.TryName(out NodeName node)) return null;
        if (reader.IsAtEnd) return new ReplaceNodeRequest(node);
        return reader.TryGuid(out Guid store) ? new ReplaceNodeRequest(node) { Store = new StoreId(store) } : null;
    }

    private static RecoverRequest? ReadRecover(ref ByteReader reader)
    {
        GroupId group = default;
        if (!reader.TryFlag(out bool hasGroup) || (hasGroup && !reader.TryGroup(out group))) return null;
        var request = new RecoverRequest(hasGroup ? group : null);
        if (reader.IsAtEnd) return request;
        return reader.TryText(out string consent) ? request with { Consent = consent } : null;
    }

    private static void Write(ByteBuffer buffer, GroupOverview group)
    {
        buffer.Block(group.Descriptor.Encode());
        buffer.Varint((ulong)group.Bytes);
        buffer.Varint((ulong)group.Keys);
        buffer.Byte(group.Leader is null ? NoLeader : HasLeader);
        if (group.Leader is { } leader) buffer.Name(leader);
        buffer.UInt64((ulong)BitConverter.DoubleToInt64Bits(group.OperationsPerSecond));
        buffer.Flag(group.Operation is not null);
        if (group.Operation is { } operation) buffer.Text(operation);
    }

    private static bool TryReadGroups(ref ByteReader reader, out GroupOverview[] groups)
    {
        groups = [];
        if (!reader.TryCount(out int count)) return false;
        var read = new GroupOverview[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryDescriptor(out GroupDescriptor? descriptor) || !reader.TryPositive(out long bytes)
                || !reader.TryPositive(out long keys) || !reader.TryFlag(out bool hasLeader))
                return false;
            NodeName? leader = null;
            if (hasLeader)
            {
                if (!reader.TryName(out NodeName name)) return false;
                leader = name;
            }
            if (!reader.TryUInt64(out ulong rate) || !reader.TryFlag(out bool isChanging)) return false;
            string? operation = null;
            if (isChanging)
            {
                if (!reader.TryText(out string text)) return false;
                operation = text;
            }
            read[i] = new GroupOverview(
                descriptor, bytes, keys, leader, BitConverter.Int64BitsToDouble((long)rate), operation);
        }
        groups = read;
        return true;
    }

    private static bool TryReadNodes(ref ByteReader reader, out NodeOverview[] nodes)
    {
        nodes = [];
        if (!reader.TryCount(out int count)) return false;
        var read = new NodeOverview[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryName(out NodeName name) || !reader.TryText(out string zone)
                || !reader.TryByte(out byte state) || state > (byte)NodeState.Removed
                || !reader.TryVarint(out ulong replicas) || replicas > int.MaxValue
                || !reader.TryVarint(out ulong leaders) || leaders > int.MaxValue
                || !reader.TryPositive(out long bytes))
                return false;
            read[i] = new NodeOverview(name, zone, (NodeState)state, (int)replicas, (int)leaders, bytes);
        }
        nodes = read;
        return true;
    }
}
