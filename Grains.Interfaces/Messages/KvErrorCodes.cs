namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The values of <see cref="KvGrainException.Code"/>. Only after <see cref="OutcomeUnknown"/> may a write be applied.</summary>
public static class KvErrorCodes
{
    public const string OutcomeUnknown = nameof(OutcomeUnknown);
    public const string Unavailable = nameof(Unavailable);
    public const string DiskFull = nameof(DiskFull);
    public const string MemoryFull = nameof(MemoryFull);
    public const string Conflict = nameof(Conflict);
    public const string AccessDenied = nameof(AccessDenied);
    public const string BadArgument = nameof(BadArgument);
    public const string EmptyKey = nameof(EmptyKey);
    public const string KeyTooLarge = nameof(KeyTooLarge);
    public const string ValueTooLarge = nameof(ValueTooLarge);
    public const string BatchTooLarge = nameof(BatchTooLarge);
    public const string RangeTooLarge = nameof(RangeTooLarge);
    public const string NotANumber = nameof(NotANumber);
    public const string Overflow = nameof(Overflow);
    public const string UpgradeNeeded = nameof(UpgradeNeeded);
}
