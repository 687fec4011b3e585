using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The rows of a <see cref="StoreView{T}"/> by their whole keys, in the store's order. It never changes. All readers
/// share its values, so they must not change them.
/// </summary>
[SuppressMessage("Naming", "CA1710", Justification = "It is named for what it is to a view.")]
public sealed class ViewSnapshot<T> : IReadOnlyDictionary<string, T>
{
    private readonly ImmutableSortedDictionary<string, T> _values;

    internal ViewSnapshot(ImmutableSortedDictionary<string, T> values, IReadOnlyDictionary<string, Exception> errors) =>
        (_values, Errors) = (values, errors);

    /// <summary>The rows that could not be parsed, each with the reason. The other members leave them out.</summary>
    public IReadOnlyDictionary<string, Exception> Errors { get; }

    /// <inheritdoc/>
    public int Count => _values.Count;

    /// <inheritdoc/>
    public IEnumerable<string> Keys => _values.Keys;

    /// <inheritdoc/>
    public IEnumerable<T> Values => _values.Values;

    /// <summary>Gets a key's value.</summary>
    /// <exception cref="KeyNotFoundException">The key is missing, or is one of <see cref="Errors"/>.</exception>
    public T this[string key] => Errors.TryGetValue(key, out Exception? error)
        ? throw new KeyNotFoundException($"The row {ViewSource.Quote(key)} cannot be read: {error.Message}", error)
        : _values[key];

    /// <inheritdoc/>
    public bool ContainsKey(string key) => _values.ContainsKey(key);

    /// <inheritdoc/>
    public bool TryGetValue(string key, [MaybeNullWhen(false)] out T value) => _values.TryGetValue(key, out value);

    /// <summary>Enumerates the rows in the order of their keys.</summary>
    public ImmutableSortedDictionary<string, T>.Enumerator GetEnumerator() => _values.GetEnumerator();

    IEnumerator<KeyValuePair<string, T>> IEnumerable<KeyValuePair<string, T>>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
