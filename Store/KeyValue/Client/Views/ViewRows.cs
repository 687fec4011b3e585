using System.Collections.Immutable;
using System.Text;
using System.Text.Unicode;

namespace Orleans.Raft.KeyValue;

/// <summary>The rows from which a view's next snapshot is made. Readers never see them. Not thread-safe.</summary>
internal sealed class ViewRows<T>(ViewSource source, Func<KeyValueEntry, T> parse)
{
    private static readonly Comparer<string> s_order = Comparer<string>.Create(CompareAsUtf8);

    // The stored bytes show which rows a new scan has changed, so that each value is parsed once.
    private readonly Dictionary<string, (byte[] Value, int KeyBytes)> _stored = [];
    private readonly ImmutableSortedDictionary<string, T>.Builder _values =
        ImmutableSortedDictionary.CreateBuilder<string, T>(s_order);
    private readonly ImmutableSortedDictionary<string, Exception>.Builder _errors =
        ImmutableSortedDictionary.CreateBuilder<string, Exception>(s_order);
    private long _bytes;

    // Null if the rows have changed since the last snapshot.
    private ViewSnapshot<T>? _snapshot;

    /// <summary>Returns the same object until the rows change.</summary>
    /// <exception cref="KeyValueArgumentException">The rows are too large.</exception>
    public ViewSnapshot<T> ToSnapshot()
    {
        source.CheckSize(_bytes);
        return _snapshot ??= new ViewSnapshot<T>(_values.ToImmutable(), _errors.ToImmutable());
    }

    /// <summary>Replaces all rows with those of a scan.</summary>
    /// <exception cref="KeyValueArgumentException">The rows are too large.</exception>
    public async Task LoadAsync(CancellationToken token)
    {
        HashSet<string> gone = [.. _stored.Keys];
        long bytes = 0;
        try
        {
            await foreach (KeyValueEntry row in source.Store.ScanAsync(source.Range, default, token))
            {
                source.CheckSize(bytes += row.Key.Length + row.Value.Length);
                gone.Remove(Put(row.Key, row.Value));
            }
        }
        finally
        {
            // After a failure another scan follows. Until then, rows of several scans must not add up.
            foreach (string key in gone) Remove(key);
        }
    }

    /// <param name="value">Null if the key was deleted.</param>
    public void Apply(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value)
    {
        if (value is { } put) Put(key, put);
        else Remove(TextOf(key.Span));
    }

    private string Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        string text = TextOf(key.Span);
        if (_stored.TryGetValue(text, out var known) && value.Span.SequenceEqual(known.Value)) return text;
        Remove(text);
        byte[] copy = value.ToArray();
        (_stored[text], _snapshot) = ((copy, key.Length), null);
        _bytes += key.Length + copy.Length;
        try
        {
            if (!Utf8.IsValid(key.Span)) throw new FormatException("The key is not UTF-8 text.");
            _values[text] = parse(new KeyValueEntry(key, copy)) ?? throw new FormatException("The value is null.");
        }
#pragma warning disable CA1031 // The application's parser may throw anything. The snapshot and the log report it.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _errors[text] = failure;
            source.LogUnreadable(text, failure);
        }
        return text;
    }

    private void Remove(string key)
    {
        if (!_stored.Remove(key, out var known)) return;
        _bytes -= known.KeyBytes + known.Value.Length;
        if (!_values.Remove(key)) _errors.Remove(key);
        _snapshot = null;
    }

    /// <summary>A key that is not text is written in hexadecimal, after a lone surrogate that no text has.</summary>
    private static string TextOf(ReadOnlySpan<byte> key) =>
        Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : $"\udc00{Convert.ToHexStringLower(key)}";

    /// <summary>In UTF-8, the characters that need surrogates sort after all others.</summary>
    private static int CompareAsUtf8(string one, string other)
    {
        int common = one.AsSpan().CommonPrefixLength(other);
        if (common == one.Length || common == other.Length) return one.Length - other.Length;
        return Rank(one[common]) - Rank(other[common]);

        static int Rank(char unit) => char.IsSurrogate(unit) ? unit + 0x10000 : unit;
    }
}
