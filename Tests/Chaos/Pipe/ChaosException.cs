namespace Orleans.Raft.Chaos;

/// <summary>Thrown when the store does not recover from a fault, or does not answer.</summary>
public sealed class ChaosException(string message, Exception? inner = null) : Exception(message, inner);
