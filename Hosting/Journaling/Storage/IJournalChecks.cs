using Orleans.Journaling;

namespace Orleans.Raft.Journaling;

/// <summary>What a silo checks around the reads and writes of its journals.</summary>
internal interface IJournalChecks
{
    Task BeforeReadAsync(JournalId journal, CancellationToken token);

    /// <summary>Runs before the values of a journal that exists are deserialized.</summary>
    Task AfterReadAsync(JournalId journal, CancellationToken token);

    Task BeforeWriteAsync(JournalId journal, CancellationToken token);
}
