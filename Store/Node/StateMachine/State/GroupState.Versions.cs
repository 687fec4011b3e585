using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Row versions and the group's feature level.</content>
internal sealed partial class GroupState
{
    /// <summary>The version of rows that were written before the group counted versions.</summary>
    private const ulong FirstVersion = 1;

    /// <summary>
    /// Invariant: no row has ever had a higher version, in this group or in any previous owner of its keys. 0 while the
    /// group does not count versions.
    /// </summary>
    private ulong _lastVersion;

    /// <summary>Changed by <see cref="EntryKind.Level"/> entries and merges only. Invariant: it never falls.</summary>
    internal FeatureLevel Level { get; private set; } = FeatureLevel.First;

    /// <summary>The version of the last command that wrote.</summary>
    internal long LastVersion => (long)_lastVersion;

    /// <summary>Takes the next version. All rows that one command changes share it.</summary>
    private ulong TakeVersion() => Level.Number >= FeatureLevel.Versions ? ++_lastVersion : 0;

    internal static ulong VersionOf(RowHeader header) => Math.Max(header.Version, FirstVersion);

    private void ApplyLevel(in LogEntry entry)
    {
        FeatureLevel? level = FeatureLevel.Decode(entry.Payload.Span);
        Invariant.Require(level is not null,
            $"{Descriptor.Group}: entry {entry} does not contain a valid feature level.");
        Invariant.Require(level.WhyUnknown is null, $"{Descriptor.Group} {level.WhyUnknown}");
        // A frozen group's encoded content must not change while it is being sent. The leader proposes the level again
        // later.
        if (Merges.Frozen is null) Raise(level, 0);
    }

    /// <param name="lastVersion">Later writes get higher versions than this.</param>
    private void Raise(FeatureLevel level, ulong lastVersion)
    {
        if (level.Number > Level.Number) Level = level;
        if (Level.Number >= FeatureLevel.Versions)
            _lastVersion = Math.Max(Math.Max(_lastVersion, lastVersion), FirstVersion);
    }

    /// <summary>
    /// Parses an operation. An operation that needs a higher feature level than the group has counts as malformed,
    /// because the older programs that wrote such logs treated it that way. An unknown kind stops the replica.
    /// </summary>
    private ParsedOperation Parse(ReadOnlySpan<byte> bytes, out AnswerStatus status)
    {
        ParsedOperation operation = ParsedOperation.Parse(bytes, Limits, out status);
        if (operation.Kind < OperationKind.Transaction) return operation;
        if (operation.Level > Level.Number) status = AnswerStatus.Malformed;
        else if (operation.Kind > Operation.LastKind)
        {
            Invariant.Fail($"{Descriptor.Group}: the log holds a command of kind {(byte)operation.Kind}, which version "
                + $"{FeatureLevel.Highest.Program} of this program does not know. "
                + "Start the version that wrote it on this node.");
        }
        return operation;
    }
}
