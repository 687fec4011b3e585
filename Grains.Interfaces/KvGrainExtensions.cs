using System.Runtime.CompilerServices;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Convenience methods built on <see cref="IKvGrain"/>. They throw the same exceptions as the grain.</summary>
public static partial class KvGrainExtensions
{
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

    /// <summary>
    /// Adds to the decimal integer that a key holds, and returns the new value. A missing key counts as 0, and is
    /// created with the given time to live. A key that exists keeps its own. One call is applied at most once.
    /// </summary>
    /// <param name="timeToLive">Null if a new key should never expire.</param>
    /// <exception cref="KvGrainException">Codes <c>NotANumber</c> and <c>Overflow</c>: nothing was changed.</exception>
    public static async Task<long> Increment(this IKvGrain grain, KvBytes key, long by, TimeSpan? timeToLive) =>
        (await grain.Commit(new KvTransaction().Increment(key, by, timeToLive))).Counters[0];

    /// <summary>
    /// Adds to the decimal integer that a key holds, at most once, unless the sum would pass a bound. Such a refusal is
    /// a result, and changes nothing. A missing key counts as 0.
    /// </summary>
    /// <param name="min">The least sum that is allowed; null for no such bound.</param>
    /// <param name="max">The greatest sum that is allowed; null for no such bound.</param>
    /// <param name="timeToLive">Applies only if the increment creates the key.</param>
    /// <exception cref="KvGrainException">Codes <c>NotANumber</c>, <c>Overflow</c> and <c>UpgradeNeeded</c>: nothing
    /// was changed.</exception>
    public static async Task<KvCounterResult> IncrementWithin(
        this IKvGrain grain, KvBytes key, long by, long? min = null, long? max = null, TimeSpan? timeToLive = null)
    {
        KvTransactionResult result =
            await grain.Commit(new KvTransaction().IncrementWithin(key, by, min, max, timeToLive));
        return result.Conflict?.Counter ?? new KvCounterResult(Applied: true, result.Counters[0], result.TimesLeft![0]);
    }

    /// <inheritdoc cref="KvTransaction.Renew"/>
    /// <returns>False if the key is missing.</returns>
    public static async Task<bool> Renew(this IKvGrain grain, KvBytes key, TimeSpan? timeToLive) =>
        (await grain.Commit(new KvTransaction().Renew(key, timeToLive))).Versions[0] != 0;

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

    private static async Task<KvWriteResult> WriteAsync(IKvGrain grain, KvTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(grain);
        KvTransactionResult result = await grain.Commit(transaction);
        return new KvWriteResult(result.Committed, result.Conflict?.Version ?? result.Versions[0]);
    }
}
