using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The right to use a <see cref="RowSpace"/>. The engine does not know of replicas, so this fences an older instance
/// of a replica, as its storage handle does for the log. Thread-safe.
/// </summary>
internal sealed class SpaceLease(SpaceCatalog catalog, RowSpace space)
{
    private volatile bool _isEnded;

    public RowSpace Space => space;

    /// <summary>Whether the space belongs to a snapshot that is not installed yet.</summary>
    public bool IsForInstallation { get; set; }

    /// <summary>Call it after reading the latest rows: if it returns, no other holder had changed them.</summary>
    /// <exception cref="FencedException">The lease has ended.</exception>
    public void Require()
    {
        if (_isEnded) throw new FencedException($"{space.Group} {space.Replica} was opened again or removed.");
    }

    /// <summary>Runs work that writes. The space is not handed over or deleted before the work has ended.</summary>
    /// <param name="work">Returns the file that it has written for the space, if any.</param>
    public Task<SnapshotFile?> WriteAsync(Func<Task<SnapshotFile?>> work) => catalog.WriteAsync(this, work);

    public void Release() => catalog.Release(this);

    /// <summary>Only the catalog calls this, under its lock.</summary>
    public void End() => _isEnded = true;
}
