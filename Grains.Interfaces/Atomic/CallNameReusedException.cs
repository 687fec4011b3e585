namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// The name of an atomic call already stands for a call of another method, or with other arguments. That first call
/// stands, and this one has not run.
/// </summary>
[GenerateSerializer, Alias("Orleans.Raft.CallNameReusedException")]
public sealed class CallNameReusedException(string message) : ArgumentException(message);
