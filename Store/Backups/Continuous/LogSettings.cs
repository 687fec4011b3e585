using Orleans.Raft.Core;

namespace Orleans.Raft.Backups;

/// <summary>How a continuous backup is written and kept.</summary>
/// <param name="Every">The time between two cuts.</param>
/// <param name="KeepAll">For how long every cut can be restored.</param>
/// <param name="Keep">For how long some cuts can be restored.</param>
internal sealed record LogSettings(TimeSpan Every, TimeSpan KeepAll, TimeSpan Keep)
{
    /// <summary>At least <see cref="KeepAll"/>, because every cut needs a full backup before it.</summary>
    public TimeSpan Keep { get; } = Keep > KeepAll ? Keep : KeepAll;

    /// <summary>After this long without a change, the shipper renews its claim only this often. Health allows for 30 s.</summary>
    public TimeSpan IdlePeriod { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How many segments are merged into one file, and how many into the next larger one.</summary>
    public (int Minute, int Hour) Merged { get; init; } = (60, 3600);

    /// <summary>The time between two rounds of checking and merging files.</summary>
    public TimeSpan KeeperPause { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A new full backup is merged when the changes outweigh the last one, but not for less than this.</summary>
    public long LeastChangeBytes { get; init; } = 1 << 20;

    /// <summary>Another silo takes over if the one that ships shows no progress for this long, plus a period.</summary>
    public TimeSpan TakeOverAfter { get; init; } = TimeSpan.FromSeconds(4);

    /// <inheritdoc cref="SegmentLog.MaxRequestBytes"/>
    public int MaxRequestBytes { get; init; } = SegmentLog.DefaultMaxRequestBytes;

    public FaultPoints Faults { get; init; }
}

/// <summary>Hears what happens to a continuous backup or a standby. Any thread may call it.</summary>
internal interface ILogEvents
{
    void Inform(string what);

    void Warn(string what);

    /// <summary>Is told how far a full backup or a first load has come, and 0 of 0 at its end.</summary>
    void NoteProgress(string work, long done, long total);

    /// <summary>Is called for each cut that the destination has, while its images can still be read.</summary>
    Task NoteShippedAsync(BackupHead head, KeyValue.ClusterCut cut) => Task.CompletedTask;
}
