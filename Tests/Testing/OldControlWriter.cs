using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using static Orleans.Raft.Node.OldControlFrame;

namespace Orleans.Raft.Testing;

/// <summary>Writes an <see cref="OldControlFrame"/> as 0.8.0 does. Never change its bytes.</summary>
internal static class OldControlWriter
{
    /// <inheritdoc cref="ControlFrame.Encode"/>
    public static byte[] Encode(in FrameHeader header, ControlMessage message)
    {
        byte version = message is Orders { Level: not null } ? VersionWithLevel : PlainVersion;
        ByteBuffer buffer = ControlFrame.Begin(version, header);
        switch (message)
        {
            case NodeReport report: Write(buffer, report); break;
            case Orders orders: Write(buffer, orders); break;
            case Redirect redirect: Write(buffer, redirect); break;
            case MergePart part: Write(buffer, part); break;
            case MergeChanges changes: Write(buffer, changes); break;
            case MergeReply reply: Write(buffer, reply); break;
            case StepsCall call: Write(buffer, call); break;
            case StepsReply reply: Write(buffer, reply); break;
            case Introduction introduction: Write(buffer, introduction); break;
            case Dismissal dismissal: Write(buffer, dismissal); break;
            case SpaceNotice notice: Write(buffer, notice); break;
            case RecoveryMessage recovery: Write(buffer, recovery); break;
            case NodeNotice notice: Write(buffer, notice); break;
            case Outlook outlook: Write(buffer, outlook); break;
            case Newcomer newcomer: Write(buffer, newcomer); break;
            case StrainNotice notice: Write(buffer, notice); break;
            case Probe probe: WriteProbe(buffer, Kind.Probe, probe.Number, probe.Lag); break;
            case ProbeEcho echo: WriteProbe(buffer, Kind.ProbeEcho, echo.Number, echo.Lag); break;
            default: throw new InvalidOperationException($"{message.GetType().Name} has no encoding.");
        }
        return ControlFrame.Seal(buffer);
    }

    private static void Write(ByteBuffer buffer, NodeReport report)
    {
        buffer.Byte((byte)Kind.Report);
        buffer.Varint(report.Boot);
        buffer.Varint(report.Number);
        buffer.Varint(report.Map.Controller.Value);
        buffer.Varint(report.Map.Number);
        buffer.Text(report.Zone);
        buffer.Flag(report.IsFull);
        buffer.Varint((ulong)report.Groups.Count);
        foreach (GroupReport group in report.Groups) Write(buffer, group);
        buffer.Varint((ulong)report.Left.Count);
        foreach (GroupId group in report.Left) buffer.Varint(group.Value);
        buffer.Varint((ulong)report.Unready.Count);
        foreach (ReplicaSighting replica in report.Unready)
        {
            buffer.Varint(replica.Group.Value);
            buffer.Varint(replica.Replica.Value);
            buffer.Varint(replica.ConfigVersion);
        }
        buffer.Varint((ulong)report.Joining.Count);
        foreach (FormationNode joining in report.Joining)
        {
            buffer.Name(joining.Name);
            buffer.Guid(joining.Store.Value);
        }
        WriteTroubles(buffer, report);
    }

    private static void Write(ByteBuffer buffer, GroupReport group)
    {
        buffer.Block(group.Descriptor.Encode());
        buffer.Varint(group.Term.Value);
        buffer.Varint((ulong)group.Bytes);
        buffer.Varint((ulong)group.Keys);
        buffer.UInt64((ulong)BitConverter.DoubleToInt64Bits(group.OperationsPerSecond));
        WriteOptional(buffer, group.LoadSplitKey);
        buffer.Varint((ulong)group.Members.Count);
        foreach (ModelMember member in group.Members)
        {
            buffer.Varint(member.Id.Value);
            buffer.Flag(member.IsCaughtUp);
            buffer.Varint((ulong)Math.Max(0, (long)member.SilentFor.TotalMilliseconds));
        }
        Write(buffer, group.Merges);
    }

    private static void Write(ByteBuffer buffer, Orders orders)
    {
        buffer.Byte((byte)Kind.Orders);
        buffer.Varint(orders.Controller.Value);
        buffer.Varint(orders.Boot);
        buffer.Varint(orders.Number);
        buffer.Varint(orders.Since);
        buffer.Varint(orders.Revision);
        buffer.Varint((ulong)orders.Nodes.Count);
        foreach (NodeRow node in orders.Nodes) MetaRows.Write(buffer, node);
        buffer.Varint((ulong)orders.Groups.Count);
        foreach (GroupDescriptor group in orders.Groups) buffer.Block(group.Encode());
        Write(buffer, orders.ToDo);
        buffer.Varint((ulong)orders.Merged.Count);
        foreach (MergedGroup merged in orders.Merged)
        {
            buffer.Varint(merged.Group.Value);
            buffer.Varint(merged.Into.Value);
        }
        buffer.Varint(orders.NextGroup);
        if (orders.Level is { } level) buffer.Varint((ulong)(level + 1));
    }

    private static void Write(ByteBuffer buffer, Dismissal dismissal)
    {
        buffer.Byte((byte)Kind.Dismissal);
        Write(buffer, dismissal.ToDo);
    }

    private static void Write(ByteBuffer buffer, IReadOnlyList<Decision> toDo)
    {
        buffer.Varint((ulong)toDo.Count);
        foreach (Decision order in toDo) Write(buffer, order);
    }

    private static void Write(ByteBuffer buffer, Redirect redirect)
    {
        buffer.Byte((byte)Kind.Redirect);
        buffer.Flag(redirect.Leader is not null);
        if (redirect.Leader is { } leader) buffer.Name(leader);
        buffer.Block(redirect.Meta.Encode());
    }

    private static OrderKind KindOf(Decision order) => order switch
    {
        AddLearnerDecision => OrderKind.AddLearner,
        PromoteDecision => OrderKind.Promote,
        RemoveReplicaDecision => OrderKind.RemoveReplica,
        TransferDecision => OrderKind.Transfer,
        SplitDecision => OrderKind.Split,
        RetireDecision => OrderKind.Retire,
        FreezeDecision => OrderKind.Freeze,
        AbandonDecision => OrderKind.Abandon,
        ThawDecision => OrderKind.Thaw,
        _ => throw new InvalidOperationException($"{order.GetType().Name} has no encoding."),
    };

    private static void Write(ByteBuffer buffer, Decision order)
    {
        buffer.Byte((byte)KindOf(order));
        buffer.Varint(order.Group.Value);
        switch (order)
        {
            case AddLearnerDecision add:
                buffer.Varint(add.ConfigVersion);
                buffer.Name(add.Node);
                break;
            case PromoteDecision promote:
                buffer.Varint(promote.ConfigVersion);
                buffer.Varint(promote.Learner.Value);
                buffer.Varint(promote.Removed.Value);
                break;
            case RemoveReplicaDecision remove:
                buffer.Varint(remove.ConfigVersion);
                buffer.Varint(remove.Replica.Value);
                break;
            case TransferDecision transfer: buffer.Name(transfer.To); break;
            case SplitDecision split:
                buffer.Varint(split.RangeVersion);
                WriteOptional(buffer, split.Key);
                buffer.Varint(split.Child.Value);
                break;
            case RetireDecision retire:
                buffer.Varint(retire.Replica.Value);
                buffer.Varint(retire.ConfigVersion);
                break;
            case FreezeDecision freeze:
                buffer.Varint(freeze.Merge.Value);
                buffer.Varint(freeze.RangeVersion);
                buffer.Varint(freeze.Target.Value);
                buffer.Name(freeze.TargetNode);
                break;
            case AbandonDecision abandon: buffer.Varint(abandon.Merge.Value); break;
            case ThawDecision thaw: buffer.Varint(thaw.Merge.Value); break;
        }
    }

    private static void WriteOptional(ByteBuffer buffer, byte[]? bytes)
    {
        buffer.Flag(bytes is not null);
        if (bytes is not null) buffer.Block(bytes);
    }

    private static void Write(ByteBuffer buffer, Introduction introduction)
    {
        buffer.Byte((byte)Kind.Introduction);
        foreach (FormationNode node in introduction.Nodes)
        {
            buffer.Name(node.Name);
            buffer.Guid(node.Store.Value);
        }
    }

    private static void Write(ByteBuffer buffer, Newcomer newcomer)
    {
        buffer.Byte((byte)Kind.Newcomer);
        buffer.Name(newcomer.Name);
        buffer.Varint(newcomer.Replica.Value);
        buffer.Varint(newcomer.ExpelledCount);
    }

    private static void Write(ByteBuffer buffer, NodeNotice notice, Kind kind = Kind.NodeNotice)
    {
        buffer.Byte((byte)kind);
        buffer.Flag(notice.IsStopping);
        buffer.Flag(notice.IsNew);
    }

    private static void Write(ByteBuffer buffer, Outlook outlook)
    {
        if (outlook.Seen is not { } seen)
        {
            buffer.Byte((byte)Kind.Outlook);
            return;
        }
        Write(buffer, seen, Kind.Outlook);
        buffer.Texts([outlook.WhyWait ?? "", outlook.WhatStopCosts ?? "", outlook.WhyNotRedundant ?? ""]);
    }

    private static void Write(ByteBuffer buffer, SpaceNotice notice)
    {
        buffer.Byte((byte)Kind.SpaceNotice);
        buffer.Byte((byte)notice.State);
    }

    private static void Write(ByteBuffer buffer, RecoveryMessage message)
    {
        buffer.Byte((byte)Kind.Recovery);
        buffer.UInt64(message.Call);
        buffer.Flag(message.IsSurvey);
        buffer.Block(message.Body.Span);
    }

    private static void Write(ByteBuffer buffer, StepsCall call)
    {
        buffer.Byte((byte)Kind.StepsCall);
        buffer.UInt64(call.Call);
        buffer.UInt32(call.Group.Value);
        buffer.Block(call.Batch.Span);
    }

    private static void Write(ByteBuffer buffer, StepsReply reply)
    {
        buffer.Byte((byte)Kind.StepsReply);
        buffer.UInt64(reply.Call);
        buffer.Block(reply.Answers.Span);
    }

    private static void Write(ByteBuffer buffer, StrainNotice notice)
    {
        buffer.Byte((byte)Kind.StrainNotice);
        buffer.Flag(notice.IsBusy);
        buffer.Flag(notice.IsSlow);
    }

    private static void WriteProbe(ByteBuffer buffer, Kind kind, ulong number, TimeSpan? lag)
    {
        buffer.Byte((byte)kind);
        buffer.Varint(number);
        buffer.Varint((ulong)(lag?.Ticks + 1 ?? 0));
    }

    private static void Write(ByteBuffer buffer, in MergeProgress progress)
    {
        buffer.Varint(progress.Last.Value);
        buffer.Flag(progress.HasTaken);
        buffer.Varint(progress.Frozen.Value);
        buffer.Varint(progress.Incoming.Value);
    }

    private static void Write(ByteBuffer buffer, MergePart part)
    {
        buffer.Byte((byte)Kind.MergePart);
        buffer.Varint(part.Target.Value);
        buffer.Varint(part.Chunk.Merge.Value);
        buffer.Block(part.Chunk.Source.Encode());
        buffer.Varint((ulong)part.Chunk.OffsetBytes);
        buffer.Varint((ulong)part.Chunk.TotalBytes);
        buffer.UInt32(part.Chunk.Checksum);
        buffer.Block(part.Chunk.Data.Span);
    }

    private static void Write(ByteBuffer buffer, MergeChanges changes)
    {
        buffer.Byte((byte)Kind.MergeChanges);
        buffer.Varint(changes.Target.Value);
        buffer.Varint(changes.Merge.Value);
        buffer.Block(changes.Content.Span);
    }

    private static void Write(ByteBuffer buffer, MergeReply reply)
    {
        buffer.Byte((byte)Kind.MergeReply);
        buffer.Varint(reply.Merge.Value);
        buffer.Byte((byte)reply.Status);
        buffer.Varint((ulong)reply.NextOffsetBytes);
        buffer.Text(reply.Text);
    }

    /// <summary>
    /// Writes the list of merge problems, and appends the node's feature level as a fake entry with an impossible merge
    /// id.
    /// </summary>
    private static void WriteTroubles(ByteBuffer buffer, NodeReport report)
    {
        List<MergeTrouble> all = [.. report.MergeTroubles];
        if (EncodeLoads(report.Groups) is { } loads) all.Add(new MergeTrouble(LoadsTag, loads));
        if (report.Level > 0) all.Add(new MergeTrouble(LevelTag, report.Level.ToString(CultureInfo.InvariantCulture)));
        buffer.Varint((ulong)all.Count);
        foreach (MergeTrouble trouble in all) Write(buffer, trouble);
    }

    private static void Write(ByteBuffer buffer, MergeTrouble trouble)
    {
        buffer.Varint(trouble.Merge.Value);
        buffer.Text(trouble.Reason);
    }

    /// <returns>Null unless there are groups, and all have a load.</returns>
    private static string? EncodeLoads(IReadOnlyList<GroupReport> groups)
    {
        var buffer = new ByteBuffer();
        foreach (GroupReport group in groups)
        {
            if (group.Load is not { } load) return null;
            buffer.Varint((uint)load.Writes);
            buffer.Varint((uint)load.Reads);
            buffer.Flag(load.IsUnknown);
            buffer.Flag(load.NeedsCore);
            buffer.Byte((byte)((load.Advice.SpanningTenths << 4) | (int)load.Advice.Verdict));
            WriteOptional(buffer, load.Advice.Key);
        }
        return groups.Count == 0 ? null : Convert.ToBase64String(buffer.Written);
    }
}
