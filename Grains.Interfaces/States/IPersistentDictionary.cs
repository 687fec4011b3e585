namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// A grain's own ordered collection, of which each entry is stored by itself. A grain gets one as a parameter of its
/// constructor that has <c>[PersistentDictionary]</c>. Use it only within the grain's turns.
/// </summary>
/// <remarks>
/// Changes wait for the grain's next commit: that of the running atomic method, the next write or clear of a state, or
/// <see cref="WriteChangesAsync"/>. All reads see them at once. Reads may run side by side, and return new objects.
/// </remarks>
/// <typeparam name="TKey">A string, number, date, time, GUID, enum or boolean, or a tuple of these. Keys sort as the
/// values of an index do, and have up to 1 KiB.</typeparam>
/// <typeparam name="TValue">Is stored as a state is, in up to 512 KiB.</typeparam>
public interface IPersistentDictionary<TKey, TValue> where TKey : notnull
{
    /// <summary>Adds or replaces an entry. The value is copied at once, so set it again after changing it.</summary>
    /// <exception cref="ArgumentException">
    /// The value is null, too large or cannot be stored exactly, or 5,000 changes or 2 MiB wait already.
    /// </exception>
    void Set(TKey key, TValue value);

    /// <summary>Removes an entry, if it exists.</summary>
    /// <exception cref="ArgumentException">5,000 changes or 2 MiB wait already.</exception>
    void Remove(TKey key);

    /// <summary>Removes all entries. The commit takes the same time for any number of them.</summary>
    void Clear();

    /// <summary>Reads one entry's value; the default value if the key is missing.</summary>
    Task<TValue?> GetAsync(TKey key, CancellationToken cancellationToken = default);

    /// <summary>Whether an entry has this key.</summary>
    Task<bool> ContainsKeyAsync(TKey key, CancellationToken cancellationToken = default);

    /// <summary>Reads several entries at once. The result lacks the missing keys.</summary>
    Task<Dictionary<TKey, TValue>> GetManyAsync(IEnumerable<TKey> keys, CancellationToken cancellationToken = default);

    /// <summary>The number of entries. It reads at most those with unsaved changes.</summary>
    Task<long> CountAsync(CancellationToken cancellationToken = default);

    /// <summary>Reads the next entries of a range, in the order of their keys.</summary>
    /// <param name="limit">1 to 10,000. A page ends earlier once it has 1 MiB.</param>
    /// <param name="cursor">The <see cref="EntryPage{TKey, TValue}.Next"/> of the previous page; null for the first.
    /// </param>
    /// <exception cref="ArgumentException">The cursor is damaged, or a bound of the range does not fit the keys.
    /// </exception>
    Task<EntryPage<TKey, TValue>> PageAsync(int limit, string? cursor = null, bool descending = false,
        EntryRange range = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range page by page. The grain may change the collection meanwhile; only the later pages show that.
    /// </summary>
    /// <exception cref="ArgumentException">A bound of the range does not fit the keys.</exception>
    IAsyncEnumerable<KeyValuePair<TKey, TValue>> RangeAsync(
        EntryRange range = default, bool descending = false, CancellationToken cancellationToken = default);

    /// <summary>
    /// Stores the changes of all the grain's collections, with its staged reminders, keys and calls, but without its
    /// states. In an atomic method it returns at once.
    /// </summary>
    /// <exception cref="OrleansException">
    /// An <c>InconsistentStateException</c>: another activation has changed a collection, or the changes belong to the
    /// failed write of a state. Nothing was written.
    /// </exception>
    Task WriteChangesAsync();

    /// <summary>
    /// Drops what <see cref="WriteChangesAsync"/> would store, and accepts the collection as it is stored now. Call it
    /// after a failed write that you do not repeat.
    /// </summary>
    /// <exception cref="InvalidOperationException">An atomic method is running.</exception>
    Task ReloadAsync();
}

/// <summary>Some entries of a collection. A grain may return it to its caller.</summary>
[GenerateSerializer, Alias("Orleans.Raft.EntryPage`2")]
public sealed class EntryPage<TKey, TValue>(IReadOnlyList<KeyValuePair<TKey, TValue>> entries, string? next)
{
    /// <summary>The entries, in the order in which they were asked for.</summary>
    [Id(0)]
    public IReadOnlyList<KeyValuePair<TKey, TValue>> Entries { get; } = entries;

    /// <summary>
    /// The cursor for the next page; null after the last. It is safe in a URL, never expires, and reveals the last key.
    /// </summary>
    [Id(1)]
    public string? Next { get; } = next;
}
