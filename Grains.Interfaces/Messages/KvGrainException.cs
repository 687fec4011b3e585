namespace Orleans.Raft.Grains.Interfaces;

/// <summary>A failed call of <see cref="IKvGrain"/>.</summary>
/// <remarks>
/// With the code <c>OutcomeUnknown</c>, a write may or may not be applied. With all other codes nothing was changed:
/// <c>Unavailable</c>, <c>Conflict</c>, <c>EmptyKey</c>, <c>KeyTooLarge</c>, <c>ValueTooLarge</c>, <c>BatchTooLarge</c>,
/// <c>BadArgument</c>, <c>AccessDenied</c> and, while a silo still runs an older version, <c>UpgradeNeeded</c> and
/// <c>CrossGroup</c>.
/// </remarks>
[GenerateSerializer, Alias("Orleans.Raft.KvGrainException")]
public sealed class KvGrainException : Exception
{
    public KvGrainException(string code, string message) : base(message) => Code = code;

    /// <summary>A stable, one-word error code that programs can compare.</summary>
    [Id(0)]
    public string Code { get; private set; }
}
