using System.Buffers.Binary;
using System.Text;
using System.Text.Json.Nodes;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Fuzz;

/// <summary>The frames between nodes and the cluster's controller.</summary>
/// <param name="isOld">Whether they have the form of <see cref="OldControlFrame"/>.</param>
internal sealed class ControlFrameTarget(bool isOld) : FuzzTarget
{
    private const int ChecksumAt = 4;
    private const int CheckedFrom = 8;
    private const int HeaderBytes = CheckedFrom + 1 + (3 * 16);

    private static readonly string[] s_values =
        ["null", "{}", "[]", "[null]", "[{}]", "\"\"", "-1", "99", "1e99", "true"];

    public override string Name => isOld ? "old-control-frame" : "control-frame";

    public override bool IsChecksummed => true;

    public override byte[] Generate(FuzzRandom random)
    {
        var address = new FrameHeader(
            new ClusterId(random.Guid()), new StoreId(random.Guid()), new StoreId(random.Guid()));
        ControlMessage message = random.Below(19) switch
        {
            18 => new SpaceNotice(random.Of(Enum.GetValues<SpaceState>())),
            17 => new RecoveryMessage(random.Number(), random.OneIn(2), random.Bytes(40)),
            16 => new StrainNotice(random.OneIn(2), random.OneIn(2)),
            15 => new Probe(random.Number(), random.OneIn(2) ? null : new TimeSpan(random.Below(int.MaxValue))),
            14 => new ProbeEcho(random.Number(), random.OneIn(2) ? null : new TimeSpan(random.Below(int.MaxValue))),
            13 => new MergeChanges(AnyGroup(random), AnyMerge(random), random.Bytes(40)),
            0 or 1 => Report(random),
            2 => AnyOrders(random),
            3 => new MergePart(AnyGroup(random), new MergeChunk(AnyMerge(random), FuzzFormation.Descriptor(random),
                random.Below(int.MaxValue), random.Below(int.MaxValue), (uint)random.Number(), random.Bytes(40))),
            4 => new MergeReply(AnyMerge(random), (MergeReplyStatus)random.Below(4), random.Below(int.MaxValue),
                random.Text(9)),
            5 => new Dismissal([.. Enumerable.Range(0, random.Below(4)).Select(_ => AnyOrder(random))]),
            6 => new StepsCall(random.Number(), new GroupId(1 + (uint)random.Below(9)), FuzzSteps.Resolving(random)),
            7 => new StepsReply(random.Number(), FuzzBatches.Answers(random)),
            8 => new NodeNotice(random.OneIn(2), random.OneIn(2)),
            9 => new Outlook(random.OneIn(4) ? null : new NodeNotice(random.OneIn(2), random.OneIn(2)),
                random.Text(9), random.Text(9), random.Text(9)),
            10 => new Newcomer(AnyNode(random), new ReplicaId(random.Number()), random.Number()),
            11 => new Introduction([.. Enumerable.Range(0, random.Below(4)).Select(_ => new FormationNode(AnyNode(random), new StoreId(random.Guid())))]),
            _ => new Redirect(random.OneIn(2) ? AnyNode(random) : null, FuzzFormation.Descriptor(random)),
        };
        byte[] old = OldControlWriter.Encode(address, message);
        if (isOld) return old;
        // A record must carry all that the old form does.
        byte[] frame = ControlFrame.Encode(address, message);
        if (ControlFrame.TryDecode(frame, out _, out ControlMessage? read) == FrameStatus.Ok)
            RequireSame(old, OldControlWriter.Encode(address, read!));
        return frame;
    }

    /// <summary>Most damage to a record is done to its text, so that the block's length still fits.</summary>
    public override byte[] Mutate(FuzzRandom random, byte[] input, byte[] other)
    {
        if (isOld || random.OneIn(4)) return base.Mutate(random, input, other);
        var reader = new ByteReader(input.AsSpan(HeaderBytes));
        if (!reader.TryBlock(out ReadOnlySpan<byte> json) || !reader.TryBlock(out ReadOnlySpan<byte> bulk))
            return base.Mutate(random, input, other);
        var frame = new ByteBuffer();
        frame.Block(random.OneIn(2) ? base.Mutate(random, json.ToArray(), other) : ReplaceValue(random, json));
        frame.Block(bulk);
        return [.. input[..HeaderBytes], .. frame.Written];
    }

    public override byte[] Repair(byte[] input)
    {
        byte[] repaired = [.. input];
        if (repaired.Length >= CheckedFrom)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(
                repaired.AsSpan(ChecksumAt), Crc32C.Compute(repaired.AsSpan(CheckedFrom)));
        }
        return repaired;
    }

    public override Reading Read(byte[] input)
    {
        FrameStatus status = ControlFrame.TryDecode(input, out FrameHeader address, out ControlMessage? message);
        return status == FrameStatus.Ok ? new Reading(true, (address, message!)) : Reading.Refused;
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is not (FrameHeader address, ControlMessage message)) return;
        // A message has many spellings, but one that was accepted must survive another trip.
        byte[] again = ControlFrame.Encode(address, message);
        if (ControlFrame.TryDecode(again, out _, out ControlMessage? read) != FrameStatus.Ok)
            throw new FindingException("the input was accepted, but not after it was encoded again");
        RequireSame(again, ControlFrame.Encode(address, read!));
        // This encoder touches every member, so it fails at a null that the reader has let through.
        OldControlWriter.Encode(address, message);
    }

    // A group takes only a few bytes in the input, but becomes a report with its own descriptor and lists.
    // The reader of records throws at bad input, and each stack trace takes some kilobytes.
    public override long AllocationBound(int inputLength) => (isOld ? 8_000 : 64_000) + (80L * inputLength);

    /// <summary>Removes one value of a JSON text, or replaces it with one of another type or range.</summary>
    private static byte[] ReplaceValue(FuzzRandom random, ReadOnlySpan<byte> json)
    {
        JsonNode root = JsonNode.Parse(json)!;
        JsonNode[] nodes = [.. Below(root)];
        JsonNode chosen = random.Of(nodes);
        if (chosen.Parent is JsonObject parent && random.OneIn(3)) parent.Remove(chosen.GetPropertyName());
        else chosen.ReplaceWith(JsonNode.Parse(random.Of(s_values)));
        return Encoding.UTF8.GetBytes(root.ToJsonString());

        static IEnumerable<JsonNode> Below(JsonNode node) =>
            (node as JsonArray ?? (node as JsonObject)?.Select(member => member.Value) ?? [])
            .OfType<JsonNode>().SelectMany(child => Below(child).Prepend(child));
    }

    private static NodeReport Report(FuzzRandom random)
    {
        var groups = new GroupReport[random.Below(4)];
        for (int i = 0; i < groups.Length; i++)
        {
            var members = new ModelMember[random.Below(4)];
            for (int k = 0; k < members.Length; k++)
            {
                members[k] = new ModelMember(new ReplicaId(random.Number()), random.OneIn(2),
                    TimeSpan.FromMilliseconds(random.Below(1_000_000)));
            }
            groups[i] = new GroupReport(FuzzFormation.Descriptor(random), new Term(random.Number()),
                random.Below(int.MaxValue), random.Below(int.MaxValue), random.Below(1000) / 8.0,
                random.OneIn(2) ? random.Bytes(9) : null, members)
            {
                Load = random.OneIn(6) ? null : new GroupLoad(random.Below(100_000), random.Below(1000))
                {
                    IsUnknown = random.OneIn(2),
                    NeedsCore = random.OneIn(2),
                    Advice = new SplitAdvice((SplitVerdict)random.Below(5), random.OneIn(2) ? random.Bytes(9) : null),
                },
                Merges = random.OneIn(2) ? default : new MergeProgress(AnyMerge(random), random.OneIn(2),
                    AnyMerge(random), AnyMerge(random)),
            };
        }
        var left = new GroupId[random.Below(3)];
        for (int i = 0; i < left.Length; i++) left[i] = AnyGroup(random);
        ReplicaSighting[] leaderless = random.OneIn(2)
            ? []
            : [new ReplicaSighting(AnyGroup(random), new ReplicaId(random.Number()), random.Number())];
        FormationNode[] joining = random.OneIn(2) ? [] : [new FormationNode(AnyNode(random), new StoreId(random.Guid()))];
        return new NodeReport(random.Number(), random.Number(), new MapRevision(new Term(random.Number()), random.Number()),
            random.Text(6), random.OneIn(2), groups, left, leaderless, joining)
        {
            MergeTroubles = random.OneIn(2) ? [] : [new MergeTrouble(new MergeId(random.Number() >> 1), random.Text(9))],
            Level = random.Below(3),
            Engine = random.OneIn(3) ? null : (StoreEngine)random.Below(2),
        };
    }

    private static Orders AnyOrders(FuzzRandom random)
    {
        var nodes = new NodeRow[random.Below(3)];
        for (int i = 0; i < nodes.Length; i++)
            nodes[i] = new NodeRow(AnyNode(random), new StoreId(random.Guid()), random.Text(4), (NodeIntent)random.Below(3));
        var groups = new GroupDescriptor[random.Below(3)];
        for (int i = 0; i < groups.Length; i++) groups[i] = FuzzFormation.Descriptor(random);
        var toDo = new Decision[random.Below(4)];
        for (int i = 0; i < toDo.Length; i++) toDo[i] = AnyOrder(random);
        return new Orders(new Term(random.Number()), random.Number(), random.Number(), random.Number(), random.Number(),
            nodes, groups, toDo)
        {
            Merged = random.OneIn(2) ? [] : [new MergedGroup(AnyGroup(random), AnyGroup(random))],
            Level = random.OneIn(2) ? null : random.Below(3) - 1,
        };
    }

    private static Decision AnyOrder(FuzzRandom random) => random.Below(9) switch
    {
        0 => new AddLearnerDecision(AnyGroup(random), random.Number(), AnyNode(random), null, Decision.OrderedReason),
        1 => new PromoteDecision(AnyGroup(random), random.Number(), new ReplicaId(random.Number()),
            new ReplicaId(random.Number()), Decision.OrderedReason),
        2 => new RemoveReplicaDecision(AnyGroup(random), random.Number(), new ReplicaId(random.Number()),
            Decision.OrderedReason),
        3 => new TransferDecision(AnyGroup(random), AnyNode(random), Decision.OrderedReason),
        4 => new SplitDecision(AnyGroup(random), random.Number(), random.OneIn(2) ? random.Bytes(9) : null,
            Decision.OrderedReason) { Child = AnyGroup(random) },
        5 => new FreezeDecision(AnyGroup(random), AnyMerge(random), random.Number(), AnyGroup(random), AnyNode(random)),
        6 => new AbandonDecision(AnyGroup(random), AnyMerge(random)),
        7 => new ThawDecision(AnyGroup(random), AnyMerge(random)),
        _ => new RetireDecision(AnyGroup(random), new ReplicaId(random.Number()), random.Number()),
    };

    private static MergeId AnyMerge(FuzzRandom random) => new(random.Number());

    private static GroupId AnyGroup(FuzzRandom random) => new((uint)random.Number());

    private static NodeName AnyNode(FuzzRandom random) => new("n" + random.Text(6));
}

/// <summary>Encoded administration requests.</summary>
internal sealed class AdministrationRequestTarget : FuzzTarget
{
    public override string Name => "administration-request";

    public override byte[] Generate(FuzzRandom random)
    {
        var group = new GroupId((uint)random.Number());
        NodeName one = new("n" + random.Text(6)), other = new("n" + random.Text(6));
        AdministrationRequest request = random.Below(14) switch
        {
            0 => new ListGroupsRequest(),
            1 => new ListNodesRequest(),
            2 => new SplitRequest(random.Bytes(12)),
            3 => new GrowGroupsRequest(random.Below(10_000)),
            4 => new MoveReplicaRequest(group, one, other),
            5 => new TransferLeaderRequest(group, one),
            6 => new DrainNodeRequest(one, random.OneIn(2)),
            7 => new RemoveNodeRequest(one),
            8 => new ReplaceNodeRequest(one) { Store = random.OneIn(2) ? new StoreId(random.Guid()) : null },
            9 => new SwitchBalanceRequest(random.OneIn(2)),
            10 => new MergeGroupsRequest(group, new GroupId((uint)random.Number())),
            11 => new UpgradeStatusRequest(),
            12 => new FinishUpgradeRequest
            {
                Level = random.Of(FeatureLevel.Release040, FeatureLevel.Patches, FeatureLevel.Release060,
                    FeatureLevel.Release070, FeatureLevel.Release080, FeatureLevel.Release090),
            },
            _ => new BalanceStatusRequest { WithAges = random.OneIn(2) },
        };
        return AdministrationCodec.Encode(request with { IsRepeat = random.OneIn(2) });
    }

    public override Reading Read(byte[] input) =>
        AdministrationCodec.TryDecodeRequest(input, out AdministrationRequest request)
            ? new Reading(true, request)
            : Reading.Refused;

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.IsAccepted) RequireSame(input, AdministrationCodec.Encode((AdministrationRequest)reading.Content!));
    }

    public override long AllocationBound(int inputLength) => 3_000 + (16L * inputLength);
}
