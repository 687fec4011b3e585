namespace Orleans.Raft.Backups;

/// <summary>A segment exceeds <see cref="SegmentLog.MaxRequestBytes"/>, and its server cannot fence a longer one.</summary>
internal sealed class SegmentTooLargeException(string message) : IOException(message);
