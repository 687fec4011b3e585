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
}

/// <summary>Asks for a backup before one is due.</summary>
internal sealed record BackupWish(Guid Id);

/// <summary>What a silo knows of its schedule.</summary>
internal interface IBackupWatch
{
    bool IsScheduled { get; }

    /// <summary>Null unless the last attempt has failed, or a backup is overdue.</summary>
    string? Problem { get; }
}

internal sealed record GoodBackup(Guid Id, DateTimeOffset Moment, bool IsFull, long Rows, long Bytes, TimeSpan Took);

/// <param name="Attempts">How many attempts in a row have failed.</param>
internal sealed record BackupFailure(string Code, string Message, int Attempts);

internal sealed record RefusedRemoval(int Files, string Reason);

/// <summary>A full backup and the backups of changes that build on it.</summary>
internal sealed record ChainSummary(DateTimeOffset First, DateTimeOffset Last, int Files, long Bytes);

/// <summary>How far the restore at a new store's start has come.</summary>
/// <param name="Backup">The backup that is restored; null while none is chosen, or if there was none.</param>
/// <param name="HasEnded">Whether the store may serve.</param>
internal sealed record RestoreRecord(Guid? Backup, long BaseVersion, bool HasEnded);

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
}

internal sealed class RecordRow<T>(string name, JsonTypeInfo<T> json) where T : class
{
    private const byte Version = 1;

    private readonly byte[] _key = System.Text.Encoding.ASCII.GetBytes($"~orleans/backup/{name}");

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
        IKeyValueStore store, ReadOnlyMemory<byte>? stored, T record, CancellationToken token)
    {
        StoreTransaction write = new StoreTransaction(store).UseReserve().Put(_key.AsMemory(), Encode(record));
        write = stored is { } expected ? write.RequireValue(_key.AsMemory(), expected) : write.RequireAbsent(_key);
        return (await write.CommitAsync(token)).Committed;
    }

    public Task WriteAsync(IKeyValueStore store, T record, CancellationToken token) =>
        new StoreTransaction(store).UseReserve().Put(_key.AsMemory(), Encode(record)).CommitAsync(token);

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
[JsonSourceGenerationOptions(RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
internal sealed partial class RecordJson : JsonSerializerContext;
