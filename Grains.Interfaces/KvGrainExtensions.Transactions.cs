using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <content>Transactions that read. They follow the same <see cref="TransactionRules"/> as the store's.</content>
public static partial class KvGrainExtensions
{
    private const int MaxAttempts = 100;

    /// <summary>
    /// Reads a whole range, and lets a transaction commit only if no key in it is added, changed or removed meanwhile.
    /// <c>Transact</c> then runs its callback again. The rows include the writes that the transaction has so far.
    /// </summary>
    /// <exception cref="KvGrainException">Code <c>RangeTooLarge</c>: see <see cref="KvScan.WithStamp"/>.</exception>
    public static async Task<KvRow[]> Scan(this IKvGrain grain, KvRange range, KvTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        KvRange.RefuseNull(range);
        // No key is lower than one zero byte, and a range that can hold no key cannot change.
        byte[] lowest = range.Start is [] ? [0] : range.Start;
        if (!TransactionRules.IsWithin(lowest, range.Start, range.End)) return (await grain.Scan(range)).Rows;
        OwnWrite[] written = transaction.WritesWithin(range);
        KvPage page = await grain.Scan(new KvScan(range.Start, range.End) { WithStamp = true });
        transaction.RequireUnchanged(page.Stamp!, isRead: true);
        IEnumerable<SeenRow> rows =
            TransactionRules.LayOver(page.Rows.Select(row => new SeenRow(row.Key, row.Value, 0)),
            written, static (code, message) => new KvGrainException(code, message));
        return [.. rows.Select(row => new KvRow(row.Key.ToArray(), row.Value.ToArray()))];
    }

    /// <summary>
    /// Reads keys, computes and writes in one atomic step. If one of the keys changes meanwhile, nothing is written and
    /// the work runs again.
    /// </summary>
    /// <param name="keys">The keys to read, in the default column family.</param>
    /// <param name="work">Gets their values, null for a missing key, and adds its writes to the transaction. It does
    /// not commit, and should have no other effects.</param>
    /// <returns>The result has a conflict only if the work has added the same condition in two attempts in a row, and
    /// that condition has failed both times.</returns>
    /// <exception cref="KvGrainException">Code <c>Conflict</c>: the keys changed in each of 100 attempts.</exception>
    public static Task<KvTransactionResult> Transact(
        this IKvGrain grain, byte[][] keys, Action<byte[]?[], KvTransaction> work)
    {
        ArgumentNullException.ThrowIfNull(work);
        return grain.Transact(keys, (values, transaction) =>
        {
            work(values, transaction);
            return Task.CompletedTask;
        });
    }

    /// <inheritdoc cref="Transact(IKvGrain, byte[][], Action{byte[][], KvTransaction})"/>
    public static async Task<KvTransactionResult> Transact(
        this IKvGrain grain, byte[][] keys, Func<byte[]?[], KvTransaction, Task> work)
    {
        ArgumentNullException.ThrowIfNull(grain);
        ArgumentNullException.ThrowIfNull(keys);
        ArgumentNullException.ThrowIfNull(work);
        keys = Array.ConvertAll(keys, key => key.AsSpan().ToArray());
        KvCondition? failedBefore = null;
        for (int attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            (KvTransactionResult? result, failedBefore) = await TryTransactAsync(grain, keys, work, failedBefore);
            if (result is not null) return result;
            // A random pause makes it less likely that competing transactions collide again.
            await Task.Delay(Random.Shared.Next(attempt));
        }
        throw new KvGrainException("Conflict", TransactionRules.DescribeAllConflicted(MaxAttempts, failedBefore!.Key));
    }

    /// <param name="failedBefore">The condition that has ended the previous attempt.</param>
    /// <returns>The final result, or else the condition whose failure makes the work run again.</returns>
    private static async Task<(KvTransactionResult? Result, KvCondition? Failed)> TryTransactAsync(
        IKvGrain grain, byte[][] keys, Func<byte[]?[], KvTransaction, Task> work, KvCondition? failedBefore)
    {
        KvVersionedValue?[] rows = await grain.ReadMany(keys);
        var transaction = new KvTransaction { IsOfCallback = true };
        for (int i = 0; i < keys.Length; i++) transaction.RequireRead(keys[i], rows[i]?.Version ?? 0);
        try
        {
            await work(Array.ConvertAll(rows, row => row?.Value), transaction);
        }
        catch (Exception failure)
        {
            KvTransaction reads = transaction.WithoutWrites();
            if (TransactionRules.MayComeFromMixedReads(failure, (failure as KvGrainException)?.Code,
                    reads.Conditions.Count, hasRanges: reads.Conditions.Any(condition => condition.Stamp is not null))
                && FindOutdated(await grain.Commit(reads)) is { } outdated) return (null, outdated);
            throw;
        }
        if (transaction.Conditions.Count + transaction.Writes.Count == 0) return (new(null, []), null);
        transaction.IsOfCallback = false;
        KvTransactionResult result = await grain.Commit(transaction);
        return FindOutdated(result) is { } failed ? (null, failed) : (result, null);

        // The work may have derived its own condition from a read. Only if it asks for the same again does it mean it.
        KvCondition? FindOutdated(KvTransactionResult found) =>
            found.Conflict is { } conflict && transaction.Conditions[conflict.Condition] is var condition
            && (condition.IsRead || failedBefore?.AsksTheSameAs(condition) != true)
                ? condition
                : null;
    }
}
