using Orleans.Raft.Storage;
using Orleans.TestingHost;

namespace Orleans.Raft.TestingHost;

/// <summary>
/// The ports and the temporary directory of one cluster. It poses as the port allocator, because that is the only
/// object of ours that a test cluster disposes of after its silos.
/// </summary>
internal sealed class TestResources(ITestClusterPortAllocator ports) : ITestClusterPortAllocator
{
    private int _isDisposed;

    public string Root { get; } = Directory.CreateTempSubdirectory("orleans-raft-").FullName;

    public (int, int) AllocateConsecutivePortPairs(int numPorts) => ports.AllocateConsecutivePortPairs(numPorts);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0) return;
        ports.Dispose();
        TestClock.Forget(Root);
        BusyFiles.OfThisSystem.Run(() => Directory.Delete(Root, recursive: true));
    }
}
