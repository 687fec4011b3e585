using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The messages that any two nodes exchange. A lag is in ticks plus one, and 0 if it is unknown.</content>
internal static partial class OldControlFrame
{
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

    private static Newcomer? ReadNewcomer(ref ByteReader reader) =>
        reader.TryName(out NodeName name) && reader.TryVarint(out ulong replica) && reader.TryVarint(out ulong expelled)
            ? new Newcomer(name, new ReplicaId(replica), expelled)
            : null;

    private static NodeNotice? ReadNodeNotice(ref ByteReader reader) =>
        reader.TryFlag(out bool isStopping) && reader.TryFlag(out bool isNew) ? new(isStopping, isNew) : null;

    private static Outlook? ReadOutlook(ref ByteReader reader)
    {
        if (reader.IsAtEnd) return new Outlook(null, null, null, null);
        return ReadNodeNotice(ref reader) is { } seen && reader.TryTexts(out string[] texts) && texts.Length == 3
            ? new Outlook(seen, OrNull(texts[0]), OrNull(texts[1]), OrNull(texts[2]))
            : null;

        static string? OrNull(string text) => text.Length == 0 ? null : text;
    }

    private static RecoveryMessage? ReadRecovery(ref ByteReader reader) =>
        reader.TryUInt64(out ulong call) && reader.TryFlag(out bool isSurvey)
        && reader.TryBlock(out ReadOnlySpan<byte> body) ? new RecoveryMessage(call, isSurvey, body.ToArray()) : null;

    private static SpaceNotice? ReadSpaceNotice(ref ByteReader reader) =>
        reader.TryByte(out byte state) && Enum.IsDefined((SpaceState)state) ? new SpaceNotice((SpaceState)state) : null;

    private static StepsCall? ReadStepsCall(ref ByteReader reader) =>
        reader.TryUInt64(out ulong call) && reader.TryUInt32(out uint group)
        && reader.TryBlock(out ReadOnlySpan<byte> batch)
            ? new StepsCall(call, new GroupId(group), batch.ToArray())
            : null;

    private static StepsReply? ReadStepsReply(ref ByteReader reader) =>
        reader.TryUInt64(out ulong call) && reader.TryBlock(out ReadOnlySpan<byte> answers)
            ? new StepsReply(call, answers.ToArray())
            : null;

    private static StrainNotice? ReadStrainNotice(ref ByteReader reader) =>
        reader.TryFlag(out bool isBusy) && reader.TryFlag(out bool isSlow) ? new(isBusy, isSlow) : null;

    private static ControlMessage? ReadProbe(ref ByteReader reader, Kind kind)
    {
        if (!reader.TryVarint(out ulong number) || !reader.TryVarint(out ulong ticks) || ticks > TimeSpan.TicksPerDay)
            return null;
        TimeSpan? lag = ticks == 0 ? null : new TimeSpan((long)ticks - 1);
        return kind == Kind.Probe ? new Probe(number, lag) : new ProbeEcho(number, lag);
    }
}
