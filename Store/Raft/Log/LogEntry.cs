using System.ComponentModel;

namespace Orleans.Raft.Core;

/// <summary>The purpose of an entry. Stored and sent as one byte; 0 is not a kind.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum EntryKind : byte
{
    /// <summary>
    /// Appended by a new leader to commit the entries of earlier terms. Raft §8. Its payload is empty.
    /// </summary>
    NoOp = 1,

    /// <summary>An opaque command for the state machine.</summary>
    Command = 2,

    /// <summary>A <see cref="Core.Configuration"/>, encoded; in force as soon as it is appended. Raft §6.</summary>
    Configuration = 3,

    /// <summary>
    /// The feature level that the state machine must support from this entry on; opaque to the core. It is a separate
    /// entry kind so that older programs, which predate feature levels, stop when they reach it.
    /// </summary>
    Level = 4,
}

/// <summary>One entry of a group's log.</summary>
/// <param name="Payload">Never changed after the entry was made; shared by the log, the disk writer and
/// messages.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct LogEntry(Term Term, LogIndex Index, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    public EntryId Id => new(Term, Index);

    public override string ToString() => $"{Id} {Kind} {Payload.Length}B";
}
