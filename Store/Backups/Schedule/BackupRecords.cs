using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>What the store knows of its scheduled backups.</summary>
/// <param name="Store">The store's identity, which is chosen before its first scheduled backup.</param>
internal sealed record ScheduleRecord(Guid Store)
{
    /// <summary>The place of the last attempt, for people.</summary>
    public string? Place { get; init; }

    /// <summary>The silo that made the last attempt.</summary>
    public string? Writer { get; init; }

    /// <summary>When the last attempt began, or ended if it failed.</summary>
    public DateTimeOffset? Attempted { get; init; }

    /// <summary>The last backup that was read back.</summary>
    public GoodBackup? Good { get; init; }

    /// <summary>Why the last attempt failed; null if it did not.</summary>
    public BackupFailure? Failure { get; init; }

    /// <summary>The last <see cref="BackupWish"/> that an attempt has served.</summary>
    public Guid? Served { get; init; }

    /// <summary>The latest chains in the place, oldest first.</summary>
    public IReadOnlyList<ChainSummary>? Chains { get; init; }

    /// <summary>The outdated backups that the place refused to remove after the last backup; null if none.</summary>
    public RefusedRemoval? NotRemoved { get; init; }

    /// <summary>Null unless the backups are continuous. <see cref="Good"/> is then the latest cut that can be restored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LogStatus? Log { get; init; }

    /// <inheritdoc cref="LogStatus.IsIdle"/>
    [JsonIgnore]
    public bool IsIdle => Log is { IsIdle: true } && Failure is null;

    /// <summary>The latest moment that can be restored.</summary>
    [JsonIgnore]
    public DateTimeOffset? LastMoment => Log?.Break is { } broken ? broken.Last : Good?.Moment;

    /// <summary>How many seconds of writes a loss of all disks would cost; null while it would cost all.</summary>
    public long? SecondsAtRisk(DateTimeOffset now) =>
        LastMoment is not { } last ? null : Log is { IsComplete: true } ? 0 : Math.Max(0, (long)(now - last).TotalSeconds);
}

/// <summary>What can be restored from a continuous backup.</summary>
internal sealed record LogStatus
{
    /// <summary>The earliest moment; null while there is none.</summary>
    public DateTimeOffset? First { get; init; }

    /// <summary>The moment from which on every cut can be restored.</summary>
    public DateTimeOffset? EveryCutFrom { get; init; }

    public int Files { get; init; }

    public long Bytes { get; init; }

    /// <summary>Whether the latest cut cannot be restored until a full backup is written and verified.</summary>
    public bool AwaitsFull { get; init; }

    /// <summary>Null after a silo of 0.7.0 has shipped, so the next shipper verifies the files again.</summary>
    public VerifiedFiles? Verified { get; init; }

    /// <summary>Whether the store is sealed, and the destination has all its writes.</summary>
    public bool IsComplete { get; init; }

    /// <summary>The latest hole that was found, or why merging or removing files has failed.</summary>
    public string? Warning { get; init; }

    /// <summary>Whether the shipper renews the record only rarely, until the next write.</summary>
    public bool IsIdle { get; init; }

    /// <summary>The latest files that cannot be used, separated by spaces, so that the next shipper does not trust them.</summary>
    public string? Excluded { get; init; }

    /// <summary>Null while the latest cut cannot be restored.</summary>
    public LogReach? Reach { get; init; }

    /// <summary>Set while the latest cut has lost a file that it needs.</summary>
    public LogBreak? Break { get; init; }

    /// <summary>Says that earlier moments were lost since the last full backup.</summary>
    public string? Loss { get; init; }

    /// <summary>Why the last few checks have failed.</summary>
    public string? CheckFailure { get; init; }

    /// <summary>Why a restore of some promised moment would fail.</summary>
    [JsonIgnore]
    public string? Problem => Break is not null ? $"the latest writes cannot be restored until a full backup is complete ({Warning})"
        : CheckFailure is not null ? $"the backup cannot be read back: {CheckFailure}"
        : Loss is not null ? $"{Loss}; find the cause, and then take a full backup"
        : null;
}

/// <summary>The positions that can be restored, which the next check compares with its own.</summary>
/// <param name="Holes">How many full backups no earlier cut leads to, apart from the first.</param>
internal sealed record LogReach(long First, long EveryCutFrom, long LastFull, long LastFullBytes, int Holes);

/// <param name="Last">The latest moment that can still be restored; null if there is none.</param>
internal sealed record LogBreak(DateTimeOffset? Last);

/// <summary>Says that the store has stopped serving for good.</summary>
/// <param name="IsReplaced">Whether a standby was promoted. Otherwise the store was demoted.</param>
internal sealed record RetirementRecord(bool IsReplaced)
{
    /// <summary>Who has demoted it.</summary>
    public string? Caller { get; init; }

    [JsonIgnore]
    public string State => IsReplaced ? "replaced" : "demoted";

    [JsonIgnore]
    public string Reason => IsReplaced
        ? "a standby was promoted, so this cluster serves no more; it can come back only as a new standby, with empty data directories"
        : "this cluster was demoted, so it serves no more; promote its standby";
}

/// <summary>How far a standby has come.</summary>
/// <param name="Store">The identity that it has once it is promoted.</param>
internal sealed record StandbyRecord(Guid Store)
{
    /// <summary>The folder of the store that it follows, in the destination; null while none is chosen.</summary>
    public string? Folder { get; init; }

    /// <summary>That folder, for people.</summary>
    public string? Place { get; init; }

    /// <summary>The cut that it holds, or that it loads first.</summary>
    public Guid? Cut { get; init; }

    /// <summary>The moment of that cut; null until the first load has ended.</summary>
    public DateTimeOffset? Moment { get; init; }

    /// <summary>Whether the first cluster acknowledged no write after that cut.</summary>
    public bool IsComplete { get; init; }

    /// <summary>Set while it also holds a part of the changes up to this later position.</summary>
    public long? Target { get; init; }

    /// <summary>The base version of its loads. Those with an earlier base version no longer take effect.</summary>
    public long BaseVersion { get; init; }

    /// <summary>When it last found that it held all that the destination had.</summary>
    public DateTimeOffset? CaughtUp { get; init; }

    /// <summary>Why it does not advance.</summary>
    public string? Problem { get; init; }

    /// <summary>The last wish for a promotion that was answered.</summary>
    public Guid? Served { get; init; }

    /// <summary>Why that wish has failed.</summary>
    public string? Refusal { get; init; }

    public bool IsPromoted { get; init; }

    [JsonIgnore]
    public string State => Moment is null ? "loading" : IsComplete ? "complete" : "following";

    /// <summary>Null until it has first held all that the destination had.</summary>
    public long? SecondsBehind(DateTimeOffset now) => CaughtUp is { } last ? Math.Max(0, (long)(now - last).TotalSeconds) : null;
}

/// <summary>Asks for a backup before one is due, or for a promotion.</summary>
/// <param name="ChoosesHistory">Whether a standby is promoted even if the destination holds another timeline.</param>
internal sealed record BackupWish(Guid Id, string? Caller = null, bool ChoosesHistory = false);

/// <summary>What the store knows of its lineage.</summary>
internal sealed record LineageStatus
{
    public StoreOrigin? Origin { get; init; }

    /// <summary>Whether a live store has refused this one's restore. It must not take over when that store stops.</summary>
    public bool WasRefused { get; init; }

    /// <summary>The address of the store's folder, once that has had a backup.</summary>
    public string? Folder { get; init; }

    /// <summary>Whether <see cref="Folder"/> must have an anchor. A full destination may not have taken the first one.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsAnchored { get; init; }

    /// <summary>Says that this folder has vanished.</summary>
    public string? Missing { get; init; }

    /// <summary>Says that the destination holds another timeline.</summary>
    public string? Contest { get; init; }

    /// <summary>Whether a standby has lately reported that it is current.</summary>
    public bool HasStandby { get; init; }

    [JsonIgnore]
    public string? Problem => Missing ?? Contest;

    /// <summary>Wakes no idle group unless something changes.</summary>
    public static async Task ChangeAsync(IKeyValueStore store, Func<LineageStatus, LineageStatus> change, CancellationToken token)
    {
        LineageStatus known = (await BackupRecords.Lineage.ReadAsync(store, Consistency.Stale, token)).Record ?? new();
        if (change(known) != known) await BackupRecords.Lineage.ChangeAsync(store, status => change(status ?? new()), token);
    }
}

/// <summary>The last signature of each of the latest writers, oldest first.</summary>
internal sealed record WritersRecord(FileSignature[] Latest);

/// <summary>What a silo knows of its schedule.</summary>
internal interface IBackupWatch
{
    bool IsScheduled { get; }

    /// <summary>A client that reaches the store although it is closed; null if it never is.</summary>
    IKeyValueStore? Store => null;

    /// <summary>Null unless the last attempt has failed, or a backup is overdue.</summary>
    string? Problem { get; }
}

internal sealed record GoodBackup(Guid Id, DateTimeOffset Moment, bool IsFull, long Rows, long Bytes, TimeSpan Took);

/// <param name="Attempts">How many attempts in a row have failed.</param>
internal sealed record BackupFailure(string Code, string Message, int Attempts)
{
    public static BackupFailure Of(Exception failure, int attempts) => new(failure switch
    {
        BackupException backup => backup.Code,
        KeyValueException store => store.Code,
        IOException or UnauthorizedAccessException => "FileFailed",
        _ => "Internal",
    }, failure.Message, attempts);
}

internal sealed record RefusedRemoval(int Files, string Reason);

/// <summary>A full backup and the backups of changes that build on it.</summary>
internal sealed record ChainSummary(DateTimeOffset First, DateTimeOffset Last, int Files, long Bytes);

/// <summary>How far the restore at a new store's start has come. A recovery sees it as a <c>RestoreRow</c>.</summary>
/// <param name="Backup">The backup that is restored; null while none is chosen, or if there was none.</param>
/// <param name="HasEnded">Whether the store may serve.</param>
internal sealed record RestoreRecord(Guid? Backup, long BaseVersion, bool HasEnded)
{
    /// <summary>Whether the store is a standby, whose restore ends with its promotion.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Follows { get; init; }

    /// <inheritdoc cref="RestoredVersions.EndVersionOf"/>
    [JsonIgnore]
    public long EndVersion => RestoredVersions.EndVersionOf(BaseVersion);
}

/// <summary>Lets an interrupted restore resume.</summary>
/// <param name="Until">The groups have stored all rows of the backup below this key.</param>
internal sealed record RestoredKeys(byte[] Until);

/// <summary>
/// The rows that hold these records: a version byte, 1, and then JSON. They belong to one store, so backups and
/// exports leave them out.
/// </summary>
internal static class BackupRecords
{
    public static readonly RecordRow<ScheduleRecord> Schedule = new("schedule", RecordJson.Default.ScheduleRecord);
    public static readonly RecordRow<RestoreRecord> Restore = new("restore", RecordJson.Default.RestoreRecord);
    public static readonly RecordRow<RestoredKeys> Restored = new("restored", RecordJson.Default.RestoredKeys);
    public static readonly RecordRow<BackupWish> Wish = new("wish", RecordJson.Default.BackupWish);
    public static readonly RecordRow<RetirementRecord> Retirement = new("retirement", RecordJson.Default.RetirementRecord);
    public static readonly RecordRow<StandbyRecord> Standby = new("standby", RecordJson.Default.StandbyRecord);
    public static readonly RecordRow<BackupWish> Promotion = new("promotion", RecordJson.Default.BackupWish);
    public static readonly RecordRow<LineageStatus> Lineage = new("lineage", RecordJson.Default.LineageStatus);
    public static readonly RecordRow<WritersRecord> Writers = new("writers", RecordJson.Default.WritersRecord);

    /// <summary>A new identity for a store.</summary>
    public static Guid NewId(KvClient client) => LogFile.NewId((long)(client.NextRandom() >> 16), client.NextRandom());
}

internal sealed class RecordRow<T>(string name, JsonTypeInfo<T> json) where T : class
{
    private const byte Version = 1;

    private readonly byte[] _key = [.. StoreRecords.Prefix, .. System.Text.Encoding.ASCII.GetBytes(name)];

    public ReadOnlySpan<byte> Key => _key;

    /// <summary>Returns the record, and the bytes with which <see cref="TryWriteAsync"/> can replace it.</summary>
    /// <exception cref="BackupException">The row cannot be understood.</exception>
    public async Task<(T? Record, ReadOnlyMemory<byte>? Stored)> ReadAsync(
        IKeyValueStore store, Consistency consistency, CancellationToken token)
    {
        ReadOnlyMemory<byte>? stored = await store.GetAsync(_key, new ReadOptions(Consistency: consistency), token);
        return (stored is null ? null : Decode(stored.Value.Span), stored);
    }

    /// <inheritdoc cref="ReadAsync(IKeyValueStore, Consistency, CancellationToken)"/>
    public Task<(T? Record, ReadOnlyMemory<byte>? Stored)> ReadAsync(IKeyValueStore store, CancellationToken token) =>
        ReadAsync(store, Consistency.Linearizable, token);

    /// <summary>Writes the record if the row is as it was read. A store that is nearly full takes it too.</summary>
    public async Task<bool> TryWriteAsync(
        IKeyValueStore store, ReadOnlyMemory<byte>? stored, T record, CancellationToken token) =>
        (await Require(Put(new StoreTransaction(store), record), stored).CommitAsync(token)).Committed;

    /// <summary>Repeats a change until no other comes between its read and its write, and returns the new record.</summary>
    public async Task<T> ChangeAsync(IKeyValueStore store, Func<T?, T> change, CancellationToken token)
    {
        while (true)
        {
            (T? record, ReadOnlyMemory<byte>? stored) = await ReadAsync(store, token);
            T changed = change(record);
            if (changed.Equals(record) || await TryWriteAsync(store, stored, changed, token)) return changed;
        }
    }

    public Task WriteAsync(IKeyValueStore store, T record, CancellationToken token) =>
        Put(new StoreTransaction(store), record).CommitAsync(token);

    public StoreTransaction Put(StoreTransaction write, T record) => write.UseReserve().Put(_key.AsMemory(), Encode(record));

    /// <summary>Adds the condition that the row is as it was read.</summary>
    public StoreTransaction Require(StoreTransaction write, ReadOnlyMemory<byte>? stored) =>
        stored is { } expected ? write.RequireValue(_key.AsMemory(), expected) : write.RequireAbsent(_key);

    public ReadOnlyMemory<byte> Encode(T record) =>
        (byte[])[Version, .. JsonSerializer.SerializeToUtf8Bytes(record, json)];

    /// <exception cref="BackupException">The bytes are not such a record.</exception>
    public T Decode(ReadOnlySpan<byte> stored)
    {
        try
        {
            return (stored is [Version, .. var text] ? JsonSerializer.Deserialize(text, json) : null)
                ?? throw new JsonException("It has another version.");
        }
        catch (JsonException failure)
        {
            throw new BackupException("BadBackup", $"the row ~orleans/backup/{name} was written by a newer version or "
                + $"by hand; use that version, or delete the row. {failure.Message}", failure);
        }
    }
}

[JsonSerializable(typeof(ScheduleRecord))]
[JsonSerializable(typeof(BackupWish))]
[JsonSerializable(typeof(RestoreRecord))]
[JsonSerializable(typeof(RestoredKeys))]
[JsonSerializable(typeof(RetirementRecord))]
[JsonSerializable(typeof(StandbyRecord))]
[JsonSerializable(typeof(LineageStatus))]
[JsonSerializable(typeof(WritersRecord))]
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class RecordJson : JsonSerializerContext;
