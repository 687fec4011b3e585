using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Damage in the engine's files. The other replicas of a group can make up for it.</summary>
internal static class EngineDamage
{
    public static CorruptionException Found(string what) => new(DiskEngine.Folder, 0,
        $"The rows on the disk are damaged: {what}. If the group has a working majority, it replaces this replica.");

    /// <summary>Whether a failure is such damage, or was caused by it.</summary>
    public static bool IsIn(Exception? failure) =>
        failure is CorruptionException { Path: DiskEngine.Folder }
        || (failure is not null && IsIn(failure.InnerException));
}
