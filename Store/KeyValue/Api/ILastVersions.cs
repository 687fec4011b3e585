namespace Orleans.Raft.KeyValue;

/// <summary>A store that can say how far its groups have counted.</summary>
internal interface ILastVersions
{
    /// <summary>The version of the last write in the group that owns a key.</summary>
    Task<long> ReadLastVersionAsync(byte[] key, CancellationToken token);
}
