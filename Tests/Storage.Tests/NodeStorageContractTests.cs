using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>Runs the tests of the storage contract on a data directory.</summary>
public sealed class NodeStorageContractTests() : DeterministicStorageContract(new Machine());
