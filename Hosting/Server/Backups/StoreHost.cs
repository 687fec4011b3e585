using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Answers the store's questions in an application's silo and in the Silo program.</summary>
internal sealed class StoreHost(
    BackupSettings backups, RestoreAgreement agreement, JobBoard jobs, ProtectionReport protection) : IStoreHost
{
    /// <summary>Only <c>ServingHost</c> sets it.</summary>
    public SiloGate Gate { get => Volatile.Read(ref field); set => Interlocked.Exchange(ref field, value); } = SiloGate.Open;

    public bool ShipsAtEnd => backups.Continuous is not null;

    public (byte Stance, long? EndVersion)? RestoreStance => agreement.Stance switch
    {
        Backups.RestoreStance.Vouches => ((byte)Backups.RestoreStance.Serves, agreement.EndVersion),
        var stance => ((byte)stance, null),
    };

    public Func<string, IAsyncEnumerable<ArraySegment<BackupRow>>>? ReadBackup { get; set; } =
        backups.Source == StoreSource.None ? null : name => FillSource.ReadAsync(backups.OpenSource, name);

    public (DateTimeOffset? CertificateEnd, string? Notice, bool IsEncrypted) Protection => protection.Protection;

    public JobStatus[] ListJobs(string silo) => jobs.List(silo);
}
