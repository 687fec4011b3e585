using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Asks the leader of a group to apply steps that resolve overdue transactions.</summary>
/// <param name="Call">A random correlation id, which the reply echoes.</param>
/// <param name="Batch">Commands without a session. Applying them twice does no harm.</param>
internal sealed record StepsCall(ulong Call, GroupId Group, ReadOnlyMemory<byte> Batch) : ControlMessage;

/// <summary>Confirms that the steps of a <see cref="StepsCall"/> are committed and applied.</summary>
internal sealed record StepsReply(ulong Call, ReadOnlyMemory<byte> Answers) : ControlMessage;

/// <content>
/// Encodes the messages that resolve overdue transactions. They are only sent to nodes that support transactions.
/// </content>
internal static partial class ControlFrame
{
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

    private static StepsCall? ReadStepsCall(ref ByteReader reader)
    {
        if (!reader.TryUInt64(out ulong call) || !reader.TryUInt32(out uint group)
            || !reader.TryBlock(out ReadOnlySpan<byte> batch) || new GroupId(group) == GroupId.Meta)
            return null;
        // The receiver proposes this batch as if it had built it, so accept only commands that resolve transactions.
        var commands = new CommandBatchReader(batch);
        while (commands.MoveNext())
            if (!commands.Session.IsNone || !Operation.IsResolving(Operation.KindOf(commands.Operation))) return null;
        return commands.IsMalformed ? null : new StepsCall(call, new GroupId(group), batch.ToArray());
    }

    private static StepsReply? ReadStepsReply(ref ByteReader reader) =>
        reader.TryUInt64(out ulong call) && reader.TryBlock(out ReadOnlySpan<byte> answers)
            ? new StepsReply(call, answers.ToArray())
            : null;
}
