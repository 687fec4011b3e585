namespace Orleans.Raft.KeyValue;

/// <summary>A part of a watched range, and the watcher's progress in it.</summary>
internal sealed class WatchPosition(byte[] start, byte[] end, long? version)
{
    /// <summary>Inclusive.</summary>
    public byte[] Start => start;

    /// <summary>Exclusive; empty if the part has no upper bound.</summary>
    public byte[] End => end;

    /// <summary>All changes up to this version were reported. Null if the starting version is not known yet.</summary>
    public long? Version { get; set; } = version;

    /// <summary>The last change reported, if more changes of the same version follow; otherwise null.</summary>
    public (byte[] Key, long Version)? Partly { get; set; }

    /// <summary>Whether a request for this part is in flight.</summary>
    public bool IsAsked { get; set; }
}
