namespace Orleans.Raft.KeyValue;

/// <summary>The call needs an administrator's token or certificate. The silo did not run it.</summary>
public sealed class AccessDeniedException(string message) : KeyValueException(ErrorCode, message)
{
    /// <summary>The error code of this failure. A <c>KvGrainException</c> reports the same code.</summary>
    public const string ErrorCode = "AccessDenied";
}
