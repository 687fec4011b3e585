using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>Injects a fault, waits, and undoes the fault.</summary>
/// <param name="say">Receives one line for each action, as it happens.</param>
public delegate Task Fault(Random random, Action<string> say, CancellationToken cancellation);

/// <summary>The store under test, running in processes into which faults can be injected.</summary>
public interface IChaosHost : IAsyncDisposable
{
    /// <summary>The faults that this host supports, by kind.</summary>
    IReadOnlyDictionary<string, Fault> Faults { get; }

    /// <summary>Kinds of faults that this machine does not permit, and why.</summary>
    IReadOnlyDictionary<string, string> Impossible { get; }

    Task StartAsync(CancellationToken cancellation);

    /// <summary>
    /// Returns the given client, which has its own sessions. It can be used while the store is down: calls wait as long
    /// as the store may still restart.
    /// </summary>
    IKeyValueStore StoreOf(int client);

    /// <summary>Ends all running and waiting calls, and refuses later ones.</summary>
    void CutOff(string why);

    /// <summary>
    /// Lists the problems that remain while no fault is active: processes that ended by themselves, nodes that are
    /// down, replicas that failed. Empty if all is well.
    /// </summary>
    Task<IReadOnlyList<string>> FindProblemsAsync();
}
