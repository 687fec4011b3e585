using System.Runtime.CompilerServices;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Convenience methods built on <see cref="IKvGrain"/>. They throw the same exceptions as the grain.</summary>
public static partial class KvGrainExtensions
{
    private const int MaxAttempts = 100;

    private static readonly TimeSpan s_watchRetryPause = TimeSpan.FromMilliseconds(250);

    // These are not overloads of Put and Delete, because C# would treat a literal version 0 as a column family.
    /// <summary>Sets a key's value if the key still has the given version.</summary>
    /// <param name="version">0 if the key must be missing.</param>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public static Task<KvWriteResult> PutIfVersion(
        this IKvGrain grain, byte[] key, byte[] value, long version, TimeSpan? timeToLive = null) =>
        WriteAsync(grain, new KvTransaction().RequireVersion(key, version).Put(key, value, timeToLive));

    /// <summary>Removes a key if it still has the given version.</summary>
    public static Task<KvWriteResult> DeleteIfVersion(this IKvGrain grain, byte[] key, long version) =>
        WriteAsync(grain, new KvTransaction().RequireVersion(key, version).Delete(key));

    /// <summary>Sets a key's value with a time to live.</summary>
    /// <param name="timeToLive">How long the key lives unless it is written again.</param>
    public static Task Put(this IKvGrain grain, byte[] key, byte[] value, TimeSpan timeToLive) =>
        WriteAsync(grain, new KvTransaction().Put(key, value, timeToLive));

    /// <summary>
    /// Adds to the decimal integer that a key holds, and returns the new value. A missing key counts as 0. The key keeps
    /// its time to live. One call is applied at most once, so do not repeat it after an unknown outcome.
    /// </summary>
    /// <exception cref="KvGrainException">Codes <c>NotANumber</c> and <c>Overflow</c>: nothing was changed.</exception>
    public static async Task<long> Increment(this IKvGrain grain, KvBytes key, long by = 1) =>
        (await grain.Commit(new KvTransaction().Increment(key, by))).Counters[0];

    /// <inheritdoc cref="KvTransaction.Renew"/>
    /// <returns>False if the key is missing.</returns>
    public static async Task<bool> Renew(this IKvGrain grain, KvBytes key, TimeSpan? timeToLive) =>
        (await grain.Commit(new KvTransaction().Renew(key, timeToLive))).Versions[0] != 0;

    /// <summary>
    /// Reads the stored rows of a whole range, and lets a transaction commit only if no key in it is added, changed or
    /// removed meanwhile. <c>Transact</c> then runs its callback again.
    /// </summary>
    /// <exception cref="KvGrainException">Code <c>RangeTooLarge</c>: see <see cref="KvScan.WithStamp"/>.</exception>
    public static async Task<KvRow[]> Scan(this IKvGrain grain, KvRange range, KvTransaction transaction)
    {
        KvPage page = await grain.Scan(new KvScan(range.Start, range.End) { WithStamp = true });
        transaction.RequireUnchanged(page.Stamp ?? throw new KvGrainException("UpgradeNeeded",
            "A range in a transaction needs all nodes to run version 0.6.0 or later; nothing was changed."), isRead: true);
        return page.Rows;
    }

    /// <summary>
    /// Reads keys, computes and writes in one atomic step. If one of the keys changes meanwhile, nothing is written and
    /// the work runs again.
    /// </summary>
    /// <param name="keys">The keys to read, in the default column family.</param>
    /// <param name="work">Gets their values, null for a missing key, and adds its writes to the transaction. It does not
    /// commit, and should have no other effects.</param>
    /// <returns>The result has a conflict only if one of the work's own conditions failed.</returns>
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
        for (int attempt = 1; attempt <= MaxAttempts; attempt++)
        {
            if (await TryTransactAsync(grain, keys, work) is { } result) return result;
            // A random pause makes it less likely that competing transactions collide again.
            await Task.Delay(Random.Shared.Next(attempt));
        }
        throw new KvGrainException("Conflict",
            $"All {MaxAttempts} attempts conflicted with other writes to the same keys; none of the transaction's writes was applied.");
    }

    /// <summary>
    /// Streams the changes in a range as they happen. Each change is delivered once, and changes to the same key arrive
    /// in order. The watch continues until it is cancelled, even if silos stop or cannot be reached.
    /// </summary>
    public static async IAsyncEnumerable<KvChange> Watch(
        this IKvGrain grain, KvWatch watch, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(grain);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            KvChangePage page;
            try
            {
                page = await grain.GetChanges(watch).WaitAsync(cancellationToken);
            }
            catch (Exception failure) when (failure is KvGrainException { Code: "Unavailable" } || failure.IsOfTransport())
            {
                watch = watch with { Silo = null };
                await Task.Delay(s_watchRetryPause, cancellationToken);
                continue;
            }
            foreach (KvChange change in page.Changes) yield return change;
            watch = page.Next;
        }
    }

    /// <returns>Null if one of the keys has changed since it was read.</returns>
    private static async Task<KvTransactionResult?> TryTransactAsync(
        IKvGrain grain, byte[][] keys, Func<byte[]?[], KvTransaction, Task> work)
    {
        KvVersionedValue?[] rows = await grain.ReadMany(keys);
        var transaction = new KvTransaction { IsOfCallback = true };
        for (int i = 0; i < keys.Length; i++) transaction.RequireRead(keys[i], rows[i]?.Version ?? 0);
        try
        {
            await work(Array.ConvertAll(rows, row => row?.Value), transaction);
        }
        // The keys were read at different moments, so the callback may have thrown because it saw inconsistent values.
        // Rethrow only if no key has changed; otherwise retry.
        catch (Exception) when (keys.Length > 1 || transaction.Conditions.Any(condition => condition is { IsRead: true, Stamp: not null }))
        {
            if ((await grain.Commit(transaction.Copy(onlyReads: true))).Committed) throw;
            return null;
        }
        if (transaction.Conditions.Count + transaction.Writes.Count == 0) return new KvTransactionResult(null, []);
        KvTransactionResult result = await grain.Commit(transaction.Copy());
        return result.Conflict is { } conflict && transaction.Conditions[conflict.Condition].IsRead ? null : result;
    }

    private static async Task<KvWriteResult> WriteAsync(IKvGrain grain, KvTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(grain);
        KvTransactionResult result = await grain.Commit(transaction);
        return new KvWriteResult(result.Committed, result.Conflict?.Version ?? result.Versions[0]);
    }
}
