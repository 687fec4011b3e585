using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>An observer that records the storage's reports.</summary>
public sealed class Recorder : IPersistenceObserver
{
    /// <summary>The number of the last write request that the storage reported as durable.</summary>
    public ulong Durable { get; private set; }

    public List<Exception> Failures { get; } = [];

    /// <summary>An exception that this observer throws when the storage next reports to it.</summary>
    public Exception? Throws { get; set; }

    public void Persisted(ulong number)
    {
        if (Throws is { } failure) throw failure;
        Invariant.Require(number > Durable, $"write {number} was reported durable after write {Durable}");
        Invariant.Require(Failures.Count == 0, "a write was reported durable after the failure");
        Durable = number;
    }

    public void StorageFailed(Exception failure) => Failures.Add(failure);
}
