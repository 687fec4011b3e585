using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Checks providers' rows that may lie in any column family, and whose keys need not be text.</summary>
/// <remarks>A row's bytes are valid only during the call.</remarks>
internal interface IRehearsedFamilies
{
    /// <summary>Gets each row of the default column family, before any row is checked.</summary>
    void Learn(string key, ReadOnlyMemory<byte> value);

    bool Takes(in BackupRow row);

    ValueTask CheckAsync(BackupRow row, StateTrials trials);
}
