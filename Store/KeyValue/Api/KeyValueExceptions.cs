namespace Orleans.Raft.KeyValue;

/// <summary>A failed call to the store. <see cref="Code"/> is one stable word for scripts.</summary>
public abstract class KeyValueException : Exception
{
    // Orleans sends an exception's Data to the caller of a grain, but not its fields.
    protected KeyValueException(string code, string message, Exception? inner = null) : base(message, inner) =>
        Data[nameof(Code)] = code;

    /// <summary>A stable word for the kind of failure, such as <c>Unavailable</c>.</summary>
    public string Code => (string)Data[nameof(Code)]!;
}

/// <summary>A key, value or option outside its limits; nothing was sent. Codes: <c>EmptyKey</c>, <c>KeyTooLarge</c>,
/// <c>ValueTooLarge</c>, <c>BatchTooLarge</c>, <c>RangeTooLarge</c>, <c>BadArgument</c>.</summary>
public sealed class KeyValueArgumentException(string code, string message) : KeyValueException(code, message);

/// <summary>The store could not serve the call before its deadline. Nothing was applied.</summary>
public class UnavailableException : KeyValueException
{
    public UnavailableException(string message) : base("Unavailable", message) { }

    private protected UnavailableException(string code, string message) : base(code, message) { }
}

/// <summary>A node that holds the key has too little room for more data. Nothing was applied. Reads and deletes still
/// work.</summary>
public abstract class StoreFullException : UnavailableException
{
    private protected StoreFullException(string code, string message) : base(code, message) { }
}

/// <summary>A node that holds the key has nearly reached its memory limit. Nothing was applied. Reads and deletes still
/// work. Code: <c>MemoryFull</c>.</summary>
public sealed class MemoryFullException(string message) : StoreFullException("MemoryFull", message);

/// <summary>A node that holds the key has a nearly full disk. Nothing was applied. Reads and deletes still work. Code:
/// <c>DiskFull</c>.</summary>
public sealed class DiskFullException(string message) : StoreFullException("DiskFull", message);

/// <summary>The write may or may not have been applied, and may still be.</summary>
public sealed class OutcomeUnknownException(string message, Exception? inner = null)
    : KeyValueException("OutcomeUnknown", message, inner);

/// <summary>Every attempt of a transaction conflicted with another writer. Nothing was written.</summary>
public sealed class ConflictException(string message) : KeyValueException("Conflict", message);

/// <summary>A node runs an older version that does not support the call; nothing was sent.</summary>
public sealed class UpgradeNeededException(string message) : KeyValueException("UpgradeNeeded", message);

/// <summary>The append would make the value larger than the limit; nothing was applied.</summary>
public sealed class ValueLimitException(string message) : KeyValueException("ValueTooLarge", message);

/// <summary>A value could not be incremented; nothing was changed. Codes: <c>NotANumber</c>, <c>Overflow</c>.</summary>
public sealed class CounterException(string code, string message) : KeyValueException(code, message)
{
    internal static CounterException Create(string code, string message) => new(code, message);
}

/// <summary>The cluster refused an administrator's request; nothing was changed.</summary>
public sealed class AdministrationRefusedException(string message) : KeyValueException("Refused", message);
