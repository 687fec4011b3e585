namespace Orleans.Raft.States;

/// <summary>Finds the stored objects in the rows of a provider. It gets them in the order of their keys.</summary>
internal interface IRehearsedRows
{
    bool Takes(string key);

    /// <param name="value">Is valid only during the call.</param>
    ValueTask CheckAsync(string key, ReadOnlyMemory<byte> value);
}

/// <summary>A package registers this to add its provider's rows to a rehearsal.</summary>
internal delegate IRehearsedRows RehearsedRows(StateTrials trials);
