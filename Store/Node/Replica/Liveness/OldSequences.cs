using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// What version 0.7.0 reads from the top bits of a <see cref="LivenessFrame.Sequence"/>: two say that the sender is no
/// older than 0.3.0, and the third that its rows are on disk.
/// </summary>
/// <remarks>
/// From <see cref="FeatureLevel.NamedMessages"/> on, nothing depends on them. Delete this class when that is the floor.
/// </remarks>
internal static class OldSequences
{
    private const ulong InMemory = 0b110UL << 61;
    private const ulong OnDisk = 0b111UL << 61;

    public static ulong First(bool isOnDisk) => isOnDisk ? OnDisk : InMemory;

    public static bool IsInMemory(ulong sequence) => sequence < OnDisk;
}
