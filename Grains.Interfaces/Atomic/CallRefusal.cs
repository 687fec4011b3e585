namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The exception with which a grain has refused a staged call.</summary>
public sealed class CallRefusal
{
    internal CallRefusal(string exceptionType, string message) => (ExceptionType, Message) = (exceptionType, message);

    /// <summary>The full name of the exception's class.</summary>
    public string ExceptionType { get; }

    /// <summary>The first 1,000 characters of the exception's message.</summary>
    public string Message { get; }

    /// <summary>The exception's class and its message.</summary>
    public override string ToString() => $"{ExceptionType}: {Message}";
}
