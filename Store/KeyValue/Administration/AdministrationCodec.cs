using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Encodes administrators' requests and answers. Both start with a version byte. A request then has a repeat flag, its
/// kind and its fields. An answer has a status, a text, groups, nodes and, optionally, the controller's activity.
/// </summary>
internal static class AdministrationCodec
{
    /// <summary>Marks a request for the ages of decisions, and an answer with them.</summary>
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
        var reader = new FieldReader(bytes);
        reader.Require(reader.ReadByte() == Version);
        bool isRepeat = reader.ReadBool();
        if (ReadRequest(ref reader) is not { } read || !reader.IsComplete) return false;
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
            foreach (TimeSpan age in balance.Ages ?? [])
                buffer.UInt32((uint)Math.Clamp(age.TotalSeconds, 0, uint.MaxValue));
        }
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
        var reader = new FieldReader(bytes);
        reader.Require(reader.ReadByte() == Version);
        var status = (AdministrationStatus)reader.ReadByte(max: (byte)AdministrationStatus.Refused);
        var read = new AdministrationAnswer(status, reader.ReadText())
        {
            Groups = reader.ReadList(ReadGroupOverview),
            Nodes = reader.ReadList(ReadNodeOverview),
            Balance = ReadBalance(ref reader),
            Recovery = reader.Remaining > 0 ? ReadPlan(ref reader) : null,
        };
        answer = reader.IsComplete ? read : new AdministrationAnswer(AdministrationStatus.Refused, "");
        return reader.IsComplete;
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
            case FinishUpgradeRequest { Level: > FeatureLevel.Release040 } finish:
                buffer.Byte((byte)finish.Level);
                break;
        }
    }

    private static AdministrationRequest? ReadRequest(ref FieldReader reader) => (Kind)reader.ReadByte() switch
    {
        Kind.ListGroups => new ListGroupsRequest(),
        Kind.ListNodes => new ListNodesRequest(),
        Kind.BalanceStatus when reader.Remaining == 0 => new BalanceStatusRequest(),
        Kind.BalanceStatus when reader.ReadByte() == BalanceWithAges => new BalanceStatusRequest { WithAges = true },
        Kind.UpgradeStatus => new UpgradeStatusRequest(),
        Kind.FinishUpgrade => ReadFinish(ref reader),
        Kind.Split => new SplitRequest(reader.ReadBytes().ToArray()),
        Kind.MergeGroups => new MergeGroupsRequest(reader.ReadGroup(), reader.ReadGroup()),
        Kind.GrowGroups => new GrowGroupsRequest(reader.ReadInt()),
        Kind.MoveReplica => new MoveReplicaRequest(reader.ReadGroup(), reader.ReadName(), reader.ReadName()),
        Kind.TransferLeader => new TransferLeaderRequest(reader.ReadGroup(), reader.ReadName()),
        Kind.DrainNode => new DrainNodeRequest(reader.ReadName(), reader.ReadBool()),
        Kind.RemoveNode => new RemoveNodeRequest(reader.ReadName()),
        Kind.ReplaceNode => new ReplaceNodeRequest(reader.ReadName())
        {
            Store = reader.Remaining > 0 ? new StoreId(reader.ReadGuid()) : null,
        },
        Kind.SwitchBalance => new SwitchBalanceRequest(reader.ReadBool()),
        Kind.Recover => new RecoverRequest(reader.ReadBool() ? reader.ReadGroup() : null)
        {
            Consent = reader.Remaining > 0 ? reader.ReadText() : null,
        },
        _ => null,
    };

    /// <summary>Version 0.4.0 names no level, and means its own.</summary>
    private static FinishUpgradeRequest? ReadFinish(ref FieldReader reader)
    {
        if (reader.Remaining == 0) return new() { Level = FeatureLevel.Release040 };
        int level = reader.ReadByte();
        return level > FeatureLevel.Release040 && level <= FeatureLevel.Highest.Number ? new() { Level = level } : null;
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

    private static GroupOverview ReadGroupOverview(ref FieldReader reader) => new(
        reader.ReadDescriptor(), reader.ReadLong(), reader.ReadLong(), reader.ReadBool() ? reader.ReadName() : null,
        BitConverter.UInt64BitsToDouble(reader.ReadUInt64()), reader.ReadBool() ? reader.ReadText() : null);

    private static NodeOverview ReadNodeOverview(ref FieldReader reader) => new(
        reader.ReadName(), reader.ReadText(), (NodeState)reader.ReadByte(max: (byte)NodeState.Removed),
        reader.ReadInt(), reader.ReadInt(), reader.ReadLong());

    private static BalanceOverview? ReadBalance(ref FieldReader reader)
    {
        byte form = reader.ReadByte(max: BalanceWithAges);
        if (form == 0) return null;
        var balance = new BalanceOverview(reader.ReadBool(), reader.ReadTexts(), reader.ReadTexts());
        if (form != BalanceWithAges) return balance;
        TimeSpan[] ages = reader.ReadList((ref FieldReader age) => TimeSpan.FromSeconds(age.ReadUInt32()));
        reader.Require(ages.Length <= balance.Recent.Count);
        return balance with { Ages = ages };
    }

    private static RecoveryPlan ReadPlan(ref FieldReader reader) =>
        new(reader.ReadTexts(), reader.ReadText(), [.. reader.ReadTexts().Select(name => new NodeName(name))]);
}
