using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>
/// A reminder, its removal, changes of plain keys or of a collection, or a call, that wait for a write. The members
/// with an id move with a migrating grain.
/// </summary>
/// <param name="schedule">Null removes the reminder.</param>
[GenerateSerializer, Alias("Orleans.Raft.StagedReminder")]
internal sealed class StagedChange(string name, (DateTime StartAt, TimeSpan Period)? schedule)
{
    [Id(0)]
    public string Name { get; } = name;

    [Id(1)]
    public (DateTime StartAt, TimeSpan Period)? Schedule { get; } = schedule;

    /// <summary>The <see cref="CommitContent.Fingerprint"/> of its first failed commit; null if none failed.</summary>
    [Id(2)]
    public byte[]? FailedValues { get; set; }

    /// <summary>Whether a unique index has refused that write, so that the grain has had to undo or alter its change.</summary>
    [Id(3)]
    public bool IsRefused { get; set; }

    /// <summary>The states whose write the reminder belongs to; null for the next write of any.</summary>
    [field: NonSerialized]
    public object[]? Holders { get; set; }

    /// <summary>Ends with the last write that has taken the reminder.</summary>
    [field: NonSerialized]
    public Task? Write { get; set; }

    /// <summary>Null unless these are plain keys.</summary>
    [field: NonSerialized]
    public WritePlan? Keys { get; init; }

    /// <summary>Null unless this is a call.</summary>
    [field: NonSerialized]
    public OutgoingCall? Outgoing { get; init; }

    /// <summary>Null unless these are changes of a collection.</summary>
    [field: NonSerialized]
    public GrainCollection? Collection { get; init; }

    /// <inheritdoc cref="Collection"/>
    [field: NonSerialized]
    public EntryChanges? Entries { get; init; }

    /// <summary>Whether the keys are one increment, whose bounds held when it was staged.</summary>
    [field: NonSerialized]
    public bool IsTried { get; init; }

    public bool IsReminder => Keys is null && Outgoing is null && Collection is null;

    public string Description => this switch
    {
        { Keys: not null } => $"change of the key '{Name}'",
        { Outgoing: not null } => $"call of {Name}",
        { Collection: not null } => $"change of the collection '{Name}'",
        _ => $"reminder '{Name}'",
    };

    [field: NonSerialized]
    public bool IsStored { get; set; }

    /// <summary>Whether a commit without an answer may have stored it, and the store would accept it again.</summary>
    [field: NonSerialized]
    public bool MayBeStored { get; set; }

    public bool IsBeingWritten => Write is { IsCompleted: false };

    /// <summary>Identifies the grain call that staged it.</summary>
    [field: NonSerialized]
    public object? Call { get; set; }

    /// <summary>Whether both are about the same reminder. Keys and calls add up, so none replaces another.</summary>
    public bool Replaces(StagedChange other) => other == this || (IsReminder && other.IsReminder && Name == other.Name);

    /// <summary>The writes of one key of the default column family.</summary>
    public IEnumerable<WriteOperation> WritesOf(ReadOnlyMemory<byte> key) => (Keys?.Writes ?? [])
        .Select(one => one.Write).Where(write => write.Family == default && write.Key.Span.SequenceEqual(key.Span));

    /// <summary>
    /// Whether the commits of both must not overlap. All calls are numbered from one counter, and all changes of a
    /// collection replace one head.
    /// </summary>
    public bool Excludes(StagedChange other) => Replaces(other)
        || (Outgoing is not null && other.Outgoing is not null)
        || (Collection is not null && Collection == other.Collection);
}
