namespace Orleans.Raft.KeyValue;

/// <summary>The call needs an administrator's token or certificate. The silo did not run it.</summary>
public sealed class AccessDeniedException(string message) : KeyValueException(ErrorCode, message)
{
    /// <summary>The code of this failure, also in a <c>KvGrainException</c>.</summary>
    public const string ErrorCode = "AccessDenied";
}
