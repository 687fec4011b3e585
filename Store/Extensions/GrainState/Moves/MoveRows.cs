using System.Runtime.CompilerServices;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Which side has the current data. These numbers are stored, and a move only goes forward.</summary>
internal enum MoveStage : byte
{
    /// <summary>Some silos may know only the other provider, so all use that one alone.</summary>
    Prepared = 1,

    /// <summary>Writes go to the store. What the store has never held is taken from the other provider.</summary>
    Moving = 2,

    /// <summary>The store has everything.</summary>
    Finished = 3,
}

/// <summary>A storage's move. One out of the store, or of version 0.3.0, does not say what it has.</summary>
/// <param name="HasStates">Whether a silo has had the move in for the storage's states.</param>
/// <param name="HasReminders">Whether a silo has had it for the reminders.</param>
internal readonly record struct FoundMove(MoveStage Stage, bool HasStates, bool HasReminders)
{
    public bool IsFinished => Stage == MoveStage.Finished;
}

/// <summary>The last report of a copy into the store, for tools.</summary>
/// <param name="Phase"><c>copying</c>, <c>comparing</c>, <c>complete</c> or <c>incomplete</c>.</param>
internal sealed record MoveAccount(string Phase, DateTimeOffset At, (string Name, long Count)[] Counts, string[] Problems)
{
    public static MoveAccount Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(key, row,
        static reader => new MoveAccount(reader.ReadString(), reader.ReadTime(),
            reader.ReadList(static count => (count.ReadString(), count.ReadNumber())),
            reader.ReadList(static problem => problem.ReadString())));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(Phase);
        writer.WriteTime(At);
        writer.WriteList(Counts, count =>
        {
            writer.Write(count.Name);
            writer.WriteNumber(count.Count);
        });
        writer.WriteList(Problems, writer.Write);
    });
}

/// <summary>The rows of one move that silos and tools share.</summary>
internal sealed class MoveRows(IKeyValueStore store, RecordStore records, MoveKeys keys)
{
    private static readonly byte[] Present = "1"u8.ToArray();

    public MoveKeys Keys => keys;

    public KeptRows Kept { get; } = new(store, records, keys);

    /// <summary>Present while the last copy has found everything in the store.</summary>
    public byte[] ComparedKey => keys.Of("compared");

    /// <summary>The start of the keys that name some states which grains have read from the other provider.</summary>
    public byte[] SamplePrefix => keys.Of("read/");

    /// <summary>Finds the moves of all services. It reads one row of each.</summary>
    public static async IAsyncEnumerable<MoveRows> ListAsync(
        IKeyValueStore store, RecordStore records, [EnumeratorCancellation] CancellationToken token)
    {
        var rest = KeyRange.Prefix(ProviderKeys.Prefix("moves"));
        var first = new ScanOptions(Limit: 1) { KeysOnly = true };
        while (await store.ScanAsync(rest, first, token).ToArrayAsync(token) is [var row])
        {
            if (ProviderKeys.Describe(row.Key).Split('/') is not [_, _, var service, var provider, _, ..])
                throw RowFormat.Unreadable(row.Key);
            var keys = new MoveKeys(service, provider);
            yield return new MoveRows(store, records, keys);
            rest = rest with { Start = KeyRange.Prefix(keys.Of("")).End };
        }
    }

    /// <returns>Null if the storage has no move.</returns>
    public async Task<FoundMove?> FindAsync(CancellationToken token) => await ReadStageAsync(token) is { } stage
        ? new FoundMove(stage, await HasAsync(keys.MovesStates, token), await HasAsync(keys.MovesReminders, token))
        : null;

    /// <returns>Null if no silo has taken part yet.</returns>
    public async Task<MoveStage?> ReadStageAsync(CancellationToken token) =>
        await store.GetAsync(keys.Stage, default, token) is not { } row ? null
        : row.Span is [>= 1 and <= 3 and var number] ? (MoveStage)number
        : throw RowFormat.Unreadable(keys.Stage);

    /// <returns><c>waiting</c>, <c>moving</c>, <c>finished</c> or <c>moving-out</c>.</returns>
    public async Task<string> DescribeStageAsync(CancellationToken token) =>
        await store.GetAsync(keys.Mirrors, default, token) is not null ? "moving-out"
        : await ReadStageAsync(token) switch
        {
            MoveStage.Finished => "finished",
            MoveStage.Moving => "moving",
            _ => "waiting",
        };

    public async Task<bool> HasAsync(byte[] key, CancellationToken token) =>
        await store.GetAsync(key, default, token) is not null;

    /// <summary>Keeps the move from finishing until a copy has run without such silos.</summary>
    /// <param name="silos">The names of silos that do not take part.</param>
    public async Task NoteOutsidersAsync(string silos, CancellationToken token)
    {
        byte[] names = Encoding.UTF8.GetBytes(silos);
        if (await store.GetAsync(keys.Outsiders, default, token) is { } noted && noted.Span.SequenceEqual(names)) return;
        await new WritePlan().RequireValue(keys.Stage, new[] { (byte)MoveStage.Moving }, Reason.Move)
            .Put(keys.Outsiders, names, Reason.Move).CommitAsync(store, token);
    }

    /// <returns>Null if all silos have taken part since the last copy began.</returns>
    public async Task<string?> DescribeOutsidersAsync(CancellationToken token) =>
        await store.GetAsync(keys.Outsiders, default, token) is { } names
            ? $"These silos have run without the migration: {Encoding.UTF8.GetString(names.Span)}. "
                + "They may have written to the old provider. Deploy the migration there or stop them, and then copy again. "
                + "Once one silo has migrated the reminders or the states, all must."
            : null;

    /// <summary>Says why <see cref="TryFinishAsync"/> has refused.</summary>
    /// <returns>Null if the last copy's report has the reason.</returns>
    public async Task<string?> ExplainRefusalAsync(CancellationToken token) => await DescribeStageAsync(token) switch
    {
        "waiting" => "The migration has not begun, because not all silos take part yet. A log message names them.",
        _ => await DescribeOutsidersAsync(token) ?? (await ReadAccountAsync(token) is null
            ? "The migration needs a complete copy, and none has begun. Name a source in the settings "
                + $"OrleansRaft:Copy:{ProviderKeys.TextOf(keys.Provider)}, or call CopyInAsync."
            : null),
    };

    /// <returns>False if the last copy has not found everything in the store.</returns>
    public async Task<bool> TryFinishAsync(CancellationToken token)
    {
        // A comparison by 0.3.0 does not count, because it missed rows. It left no report.
        if (await ReadAccountAsync(token) is not { Phase: "complete" }) return await ReadStageAsync(token) == MoveStage.Finished;
        byte[] moving = [(byte)MoveStage.Moving], finished = [(byte)MoveStage.Finished];
        if (await new WritePlan().RequireValue(ComparedKey, Present, Reason.Move).RequireAbsent(keys.Outsiders, Reason.Move)
            .RequireValue(keys.Stage, moving, Reason.Move).Put(keys.Stage, finished, Reason.Move)
            .CommitAsync(store, token) is not null && await ReadStageAsync(token) != MoveStage.Finished) return false;
        await store.DeleteRangeAsync(KeyRange.Prefix(SamplePrefix), default, token);
        return true;
    }

    public async Task<MoveAccount?> ReadAccountAsync(CancellationToken token)
    {
        if ((await records.ReadAsync(keys.Of("account"), token))?.Value is not { } row) return null;
        var account = MoveAccount.Decode(keys.Of("account"), row);
        return account.Phase == "complete" && await DescribeOutsidersAsync(token) is { } problem
            ? account with { Phase = "incomplete", Problems = [problem] }
            : account;
    }

    public Task WriteAccountAsync(MoveAccount account, CancellationToken token) =>
        records.OverwriteAsync(keys.Of("account"), account.Encode(), timeToLive: null, token);
}
