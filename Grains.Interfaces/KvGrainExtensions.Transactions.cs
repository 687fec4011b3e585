using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains.Interfaces;

/// <content>Transactions that read. They follow the same <see cref="TransactionRules"/> as the store's.</content>
public static partial class KvGrainExtensions
{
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
    /// the work runs again. This client's calls that contend for one key take turns.
    /// </summary>
    /// <param name="keys">The keys to read, in the default column family.</param>
    /// <param name="work">Gets their values, null for a missing key, and adds its writes to the transaction. It does
    /// not commit, and should have no other effects.</param>
    /// <param name="cancellationToken">Ends the call. A commit that was already sent may still be applied.</param>
    /// <returns>The result has a conflict only if the work has added the same condition in two attempts in a row, and
    /// that condition has failed both times.</returns>
    /// <exception cref="KvGrainException">Code <c>Conflict</c>: the keys changed in each attempt until the deadline.
    /// </exception>
    public static Task<KvTransactionResult> Transact(this IKvGrain grain, byte[][] keys,
        Action<byte[]?[], KvTransaction> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return grain.Transact(keys, (values, transaction) =>
        {
            work(values, transaction);
            return Task.CompletedTask;
        }, cancellationToken);
    }

    /// <inheritdoc cref="Transact(IKvGrain, byte[][], Action{byte[][], KvTransaction}, CancellationToken)"/>
    public static async Task<KvTransactionResult> Transact(this IKvGrain grain, byte[][] keys,
        Func<byte[]?[], KvTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return (await GrainTransactions.RunAsync(grain, keys, async (values, transaction) =>
        {
            await work(values, transaction);
            return true;
        }, cancellationToken)).Commit;
    }

    // The low priorities keep `[]` from becoming ambiguous, and keep the commit's result for a callback such as
    // `(values, transaction) => transaction.Put(...)`, whose value nobody wants.

    /// <inheritdoc cref="Transact(IKvGrain, byte[][], Action{byte[][], KvTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<KvTransactionResult> Transact(this IKvGrain grain, IEnumerable<string> keys,
        Action<byte[]?[], KvTransaction> work, CancellationToken cancellationToken = default) =>
        grain.Transact(Encode(keys), work, cancellationToken);

    /// <inheritdoc cref="Transact(IKvGrain, byte[][], Action{byte[][], KvTransaction}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static Task<KvTransactionResult> Transact(this IKvGrain grain, IEnumerable<string> keys,
        Func<byte[]?[], KvTransaction, Task> work, CancellationToken cancellationToken = default) =>
        grain.Transact(Encode(keys), work, cancellationToken);

    /// <inheritdoc cref="Transact(IKvGrain, byte[][], Action{byte[][], KvTransaction}, CancellationToken)"/>
    /// <returns>The value of the run whose transaction has committed.</returns>
    /// <exception cref="KvGrainException">Code <c>Conflict</c>: the keys changed in each attempt until the deadline,
    /// or the same condition of the work's own has failed in two attempts in a row.</exception>
    [OverloadResolutionPriority(-2)]
    public static Task<T> Transact<T>(this IKvGrain grain, byte[][] keys,
        Func<byte[]?[], KvTransaction, T> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return grain.Transact<T>(
            keys, (values, transaction) => Task.FromResult(work(values, transaction)), cancellationToken);
    }

    /// <inheritdoc cref="Transact{T}(IKvGrain, byte[][], Func{byte[][], KvTransaction, T}, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    public static async Task<T> Transact<T>(this IKvGrain grain, byte[][] keys,
        Func<byte[]?[], KvTransaction, Task<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        (KvTransactionResult commit, T value) = await GrainTransactions.RunAsync(grain, keys, work, cancellationToken);
        return commit.Conflict is { } conflict
            ? throw new KvGrainException(
                KvErrorCodes.Conflict, TransactionRules.DescribeFailedDemand(conflict.Key, conflict.Counter?.Value))
            : value;
    }

    /// <inheritdoc cref="Transact{T}(IKvGrain, byte[][], Func{byte[][], KvTransaction, T}, CancellationToken)"/>
    [OverloadResolutionPriority(-3)]
    public static Task<T> Transact<T>(this IKvGrain grain, IEnumerable<string> keys,
        Func<byte[]?[], KvTransaction, T> work, CancellationToken cancellationToken = default) =>
        grain.Transact<T>(Encode(keys), work, cancellationToken);

    /// <inheritdoc cref="Transact{T}(IKvGrain, byte[][], Func{byte[][], KvTransaction, T}, CancellationToken)"/>
    [OverloadResolutionPriority(-3)]
    public static Task<T> Transact<T>(this IKvGrain grain, IEnumerable<string> keys,
        Func<byte[]?[], KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        grain.Transact<T>(Encode(keys), work, cancellationToken);

    private static byte[][] Encode(IEnumerable<string> keys) => [.. keys.Select(key => ((KvBytes)key).Required)];
}
