using System.Text;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The result of a transaction.</summary>
/// <param name="Conflict">The first condition that failed; null if all writes were applied.</param>
/// <param name="Versions">The versions that the writes made, in their order; empty after a conflict. It is 0 for the
/// renewal of a missing key.</param>
[GenerateSerializer, OmitDefaultMemberValues, Alias("Orleans.Raft.KvTransactionResult")]
public sealed record KvTransactionResult([property: Id(0)] KvConflict? Conflict, [property: Id(1)] long[] Versions)
{
    [Id(2)]
    private readonly long[]? _counters;

    /// <summary>Whether all conditions held and all writes were applied.</summary>
    public bool Committed => Conflict is null;

    /// <summary>The new value of each increment, in order; empty if nothing was written.</summary>
    public long[] Counters { get => _counters ?? []; init => _counters = value is [] ? null : value; }

    /// <summary>The remaining time to live after each increment with bounds; null if there is none.</summary>
    [Id(3)]
    internal TimeSpan?[]? TimesLeft { get; init; }
}

/// <summary>A condition that failed.</summary>
/// <param name="Condition">Its index in <see cref="KvTransaction.Conditions"/>. The bounds of an increment are checked
/// last, and their index is the number of conditions plus the index of the write.</param>
/// <param name="Version">The version that the key had; 0 if it was missing.</param>
[GenerateSerializer, OmitDefaultMemberValues, Alias("Orleans.Raft.KvConflict")]
public sealed record KvConflict(
    [property: Id(0)] int Condition, [property: Id(1)] byte[] Key, [property: Id(2)] long Version)
{
    /// <summary>What an increment found if it would have passed its bounds; null for any other condition.</summary>
    [Id(3)]
    public KvCounterResult? Counter { get; init; }
}

/// <summary>The result of an increment with bounds.</summary>
/// <param name="Applied">False if the sum would have passed a bound, so that nothing was changed.</param>
/// <param name="Value">The new value if the increment was applied, and otherwise the present one.</param>
/// <param name="TimeLeft">How much longer the key lives; null if it never expires, or is missing.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvCounterResult")]
public sealed record KvCounterResult(
    [property: Id(0)] bool Applied, [property: Id(1)] long Value, [property: Id(2)] TimeSpan? TimeLeft);

/// <summary>The result of a write that requires a version.</summary>
/// <param name="Version">The version that the write made. If it was not applied: the version that the key had, or 0 if
/// the key was missing.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.KvWriteResult")]
public sealed record KvWriteResult([property: Id(0)] bool Applied, [property: Id(1)] long Version);

/// <summary>A value with its version.</summary>
/// <param name="Version">Increases with every write to the key, even if the key was deleted in between.</param>
/// <param name="TimeLeft">How much longer the key lives unless it is written again; null if it never expires.</param>
[GenerateSerializer, Alias("Orleans.Raft.KvVersionedValue")]
public sealed record KvVersionedValue(
    [property: Id(0)] byte[] Value, [property: Id(1)] long Version, [property: Id(2)] TimeSpan? TimeLeft = null)
{
    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value);

    public override string ToString() => Text;
}
