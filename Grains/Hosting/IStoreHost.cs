using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// What the store asks of the program that hosts it. The defaults are those of a silo that only calls
/// <c>AddOrleansRaft</c>; <c>Orleans.Raft.Server</c> adds backups, restores and jobs. Thread-safe.
/// </summary>
internal interface IStoreHost
{
    /// <summary>Open, unless the host has a state machine that decides when the silo serves.</summary>
    SiloGate Gate => SiloGate.Open;

    /// <summary>Whether the silo needs the store at its end, until its last writes are in the continuous backup.</summary>
    bool ShipsAtEnd => false;

    /// <summary>
    /// This silo's answer to the silos that want to restore a new store, with <see cref="RestoreKnowledge.EndVersion"/>.
    /// Null if the host knows no restores.
    /// </summary>
    (byte Stance, long? EndVersion)? RestoreStance => null;

    /// <summary>Reads the rows to restore from the backup with a given name; null without <c>RestoreFrom</c>.</summary>
    Func<string, IAsyncEnumerable<ArraySegment<BackupRow>>>? ReadBackup => null;

    /// <summary>What the status says about the silo's security. See <see cref="SiloProtection"/>.</summary>
    (DateTimeOffset? CertificateEnd, string? Notice, bool IsEncrypted) Protection { get; }

    /// <summary>The background jobs of this silo, which has the given name, for the status.</summary>
    JobStatus[] ListJobs(string silo) => [];
}
