using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>The memory of one call, from its arguments to its result.</summary>
internal interface ICallShare : IDisposable
{
    /// <summary>Adds a part of a read's result.</summary>
    /// <exception cref="UnavailableException">The result is large, and there is no memory for it.</exception>
    void CountResult(long bytes);
}

/// <summary>
/// Checks the calls of <see cref="IKvGrain"/>, and runs them with a client of the store. Each method is named as the
/// grain's, because its name is the operation in metrics and traces. Thread-safe.
/// </summary>
/// <remarks>
/// In the client library, Orleans has not copied the arguments. So each method has read or copied them before it first
/// waits, and shares none of them with its result.
/// </remarks>
/// <param name="reserve">Takes memory for a call's arguments, or throws; null if memory is not counted.</param>
internal sealed partial class KvCalls(KvClient store, OpenWatches watches, Func<long, ICallShare>? reserve = null)
    : IKvGrain
{
    /// <summary>What a key, condition or write costs beside its bytes.</summary>
    private const int ItemBytes = 128;

    private const string Answered = nameof(GroupReplyStatus.Answered);

    /// <summary>Runs counts and range deletes, which Orleans' usual response timeout does not limit.</summary>
    public KvClient ForLongCalls { private get => field ?? store; init; }

    public Task Put(byte[] key, byte[] value, KvFamily family) =>
        WriteAsync(SizeOf(key, value), () => store.PutAsync(key, Require(value), (ColumnFamily)family));

    public Task Delete(byte[] key, KvFamily family) =>
        WriteAsync(SizeOf(key), () => store.DeleteAsync(key, (ColumnFamily)family));

    public Task Append(byte[] key, byte[] suffix, KvFamily family) =>
        WriteAsync(SizeOf(key, suffix), () => store.AppendAsync(key, Require(suffix), (ColumnFamily)family));

    public Task<KvCompareAndSetResult> CompareAndSet(byte[] key, byte[]? expected, byte[]? replacement,
        KvFamily family) =>
        GuardAsync(async () =>
        {
            using ICallShare? share = reserve?.Invoke(SizeOf(key, expected, replacement));
            CompareAndSetResult result =
                await store.CompareAndSetAsync(key, expected, replacement, (ColumnFamily)family);
            // Only a mismatch has a value, and it has changed nothing.
            if (result.Current is { } found) share?.CountResult(found.Length);
            return new KvCompareAndSetResult(result.Applied,
                result.Current is { } current ? Payload.Of(current) : null);
        });

    public Task Batch(KvWrite[] writes) => WriteAsync(writes?.Sum(write => SizeOf(write?.Key, write?.Value)) ?? 0, () =>
        Array.IndexOf(NullRefusedAttribute.Require(writes, nameof(Batch), "writes"), null) >= 0
            ? throw BadArgument("A write of the batch is null; nothing was sent.")
            : store.BatchAsync([.. writes!.Select(w => new WriteOperation(w.Key, w.Value, (ColumnFamily)w.Family))]));

    public Task<long> DeleteRange(KvRange range, KvFamily family) =>
        GuardAsync(() => ForLongCalls.DeleteRangeAsync(RangeOf(range), (ColumnFamily)family));

    public Task<KvTransactionResult> Commit(KvTransaction transaction) => GuardAsync(async () =>
    {
        if (transaction is null) throw BadArgument("The transaction is null; nothing was changed.");
        transaction.RefuseIfOfCallback();
        using ICallShare? share =
            reserve?.Invoke(transaction.Conditions.Sum(one => SizeOf(one.SentKey, one.Value) + (one.Stamp?.Length ?? 0))
            + transaction.Writes.Sum(one => SizeOf(one.Key, one.Value)));
        TransactionResult result = await (await TranslateAsync(transaction)).CommitAsync();
        return new KvTransactionResult(result.Conflict is { } conflict ? Translate(conflict) : null,
            [.. result.Versions])
        {
            Counters = [.. result.Counters],
            TimesLeft = result.TimesLeft is [] ? null : [.. result.TimesLeft],
        };
    });

    Task<GroupReplyMessage> IKvGrain.Execute(uint group, byte kind, byte[] batch) =>
        throw new NotSupportedException("Only a silo's grain runs the batches of the client library.");

    /// <summary>Converts the store's exceptions to one that every Orleans client can deserialize.</summary>
    private static async Task<T> GuardAsync<T>(Func<Task<T>> call, [CallerMemberName] string operation = "")
    {
        RequestMeasurement measured = RequestMetrics.Begin(operation);
        try
        {
            T result = await call();
            measured.End(Answered);
            return result;
        }
        catch (Exception failure)
        {
            EndWith(measured, failure);
            throw;
        }
    }

    /// <inheritdoc cref="GuardAsync"/>
    /// <param name="bytes">The size of the arguments.</param>
    private async Task WriteAsync(long bytes, Func<Task> call, [CallerMemberName] string operation = "")
    {
        RequestMeasurement measured = RequestMetrics.Begin(operation);
        try
        {
            using ICallShare? share = reserve?.Invoke(bytes);
            await call();
            measured.End(Answered);
        }
        catch (Exception failure)
        {
            EndWith(measured, failure);
            throw;
        }
    }

    /// <exception cref="KvGrainException">The failure is one of the store's.</exception>
    private static void EndWith(RequestMeasurement measured, Exception failure)
    {
        measured.End((failure as KeyValueException)?.Code ?? (failure as KvGrainException)?.Code
            ?? RequestMetrics.UnexpectedError);
        if (failure is KeyValueException known) throw new KvGrainException(known.Code, known.Message);
    }

    private static long SizeOf(byte[]? key, byte[]? value = null, byte[]? other = null) =>
        ItemBytes + (key?.LongLength ?? 0) + (value?.LongLength ?? 0) + (other?.LongLength ?? 0);

    private static byte[] Require(byte[]? value, [CallerMemberName] string method = "") =>
        NullRefusedAttribute.Require(value, method, "value");

    [return: NotNullIfNotNull(nameof(bytes))]
    private static byte[]? Copy(byte[]? bytes) => (byte[]?)bytes?.Clone();

    private static KeyValueArgumentException BadArgument(string message) => new(code: "BadArgument", message);

    private static KeyRange RangeOf(KvRange? range)
    {
        KvRange.RefuseNull(range);
        return new KeyRange(range.Start, range.End);
    }

    private static KvConflict Translate(TransactionConflict conflict) =>
        new(conflict.Condition, Payload.Of(conflict.Key), conflict.Version)
        {
            Counter = conflict.Counter is var (applied, value, timeLeft) ? new(applied, value, timeLeft) : null,
        };

    private async ValueTask<StoreTransaction> TranslateAsync(KvTransaction given)
    {
        StoreTransaction transaction = store.Transaction();
        // A stamp needs a read. So the writes are added first, and the conditions are copied.
        KvCondition[] conditions =
            [.. given.Conditions.Select(one => one with { SentKey = Copy(one.SentKey), Value = Copy(one.Value) })];
        foreach (KvTransactionWrite write in given.Writes)
        {
            var family = (ColumnFamily)write.Family;
            _ = write.Kind switch
            {
                KvWriteKind.Put => transaction.Put(write.Key, write.Value, write.TimeToLive, family),
                KvWriteKind.Delete => transaction.Delete(write.Key, family),
                KvWriteKind.Increment when write.HasBounds => transaction.IncrementWithin(
                    write.Key, write.Amount!.Value, write.Min, write.Max, write.TimeToLive, family),
                KvWriteKind.Increment =>
                    transaction.Increment(write.Key, write.Amount!.Value, write.TimeToLive, family),
                KvWriteKind.Renew => transaction.Renew(write.Key, write.TimeToLive, family),
                _ => transaction.Put(write.Key, write.Value, write.TimeToLive, keepTimeToLive: true, family),
            };
        }
        foreach (KvCondition condition in conditions)
        {
            var family = (ColumnFamily)condition.SentFamily;
            if (condition.Stamp is { } stamp) await transaction.RequireUnchangedAsync(stamp);
            else if (condition.Version is { } version) transaction.RequireVersion(condition.SentKey, version, family);
            else transaction.RequireValue(condition.SentKey, condition.Value, family);
        }
        return transaction;
    }
}
