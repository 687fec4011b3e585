using System.Collections.Concurrent;
using System.Globalization;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Keeps a value of the wrong type from looking like a value that no state has.</summary>
/// <remarks>An index's function returns <see cref="object"/>, so only an indexed state shows the types of its items.
/// </remarks>
/// <param name="valuesOf">Returns what the index's function makes of a stored state.</param>
internal sealed class QueryValues(
    StateRows rows, IndexShape shape, Func<StateAddress, ReadOnlyMemory<byte>, object?> valuesOf)
{
    /// <summary>The kinds of items that have been seen at each position, which need no reading any more.</summary>
    private readonly ConcurrentDictionary<(int Position, ValueKind Kind), bool> _seen = [];

    /// <summary>The numbers of items that have been seen to make a whole value.</summary>
    private readonly ConcurrentDictionary<int, bool> _wholeCounts = [];

    /// <param name="parsesText">Whether text may stand for a value of another type.</param>
    /// <exception cref="ArgumentException">No entry has an item of that type there.</exception>
    public async ValueTask<IndexQuery> FitAsync(IndexQuery query, bool parsesText, CancellationToken token)
    {
        byte[] first = await FitAsync(query.First, parsesText, IsForValue(query), token);
        byte[] before = IsForValue(query)
            ? [.. first, query.Before[^1]]
            : await FitAsync(query.Before, parsesText, isValue: false, token);
        return query with { First = first, Before = before };
    }

    /// <summary>Checks a value that has found no state, and that only an equal value would match.</summary>
    /// <exception cref="ArgumentException">The index's values have more items.</exception>
    public async ValueTask RequireWholeAsync(byte[] value, CancellationToken token)
    {
        int count = 0, shortest = int.MaxValue;
        for (int at = 0; at < value.Length; count++) at += IndexValues.LengthOf(value.AsSpan(at));
        if (_wholeCounts.ContainsKey(count) || await FindReadyAsync(token) is not { } index) return;
        foreach (bool isFromEnd in (bool[])[false, true])
        {
            await foreach (KeyValueEntry entry in rows.Store.ScanAsync(
                KeyRange.Prefix(index.Entries(rows.Service)), new ScanOptions(Limit: 8, Reverse: isFromEnd), token))
            {
                foreach (object?[] items in await ReadValuesAsync(IndexEntries.StateOf(entry), token))
                    shortest = Math.Min(shortest, items.Length);
                if (shortest > count) continue;
                _wholeCounts[count] = true;
                return;
            }
        }
        if (shortest < int.MaxValue)
            throw new ArgumentException($"The value has only {count} of the {shortest} items of the index "
                + $"'{shape.Name}'. FindAsync needs them all; FindAllAsync also takes the start of a tuple.");
    }

    private static bool IsForValue(IndexQuery query) =>
        query.Before is [.. var value, 0 or IndexValues.AfterAll] && value.AsSpan().SequenceEqual(query.First);

    /// <summary>Reads text as the state's JSON shows a value like the sample; null if it is none.</summary>
    private static object? Parse(string text, object sample)
    {
        CultureInfo plain = CultureInfo.InvariantCulture;
        return sample switch
        {
            Enum => Enum.TryParse(sample.GetType(), text, ignoreCase: true, out object? member) ? member : null,
            // Only ISO 8601 says which part is the day. A local time is indexed as its clock shows it.
            DateTime or DateTimeOffset or DateOnly => text is [_, _, _, _, '-', ..]
                && DateTimeOffset.TryParse(text, plain, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
                    ? sample is DateTime { Kind: DateTimeKind.Local } ? time.DateTime : time.UtcDateTime
                    : null,
            TimeSpan or TimeOnly =>
                text.Contains(':') && TimeSpan.TryParse(text, plain, out TimeSpan span) ? span : null,
            Guid => Guid.TryParse(text, out Guid id) ? id : null,
            bool => bool.TryParse(text, out bool flag) ? flag : null,
            _ => decimal.TryParse(text, NumberStyles.Float, plain, out decimal number) ? number : null,
        };
    }

    /// <param name="isValue">False for the bound of a range, which may have more items than the entries.</param>
    private async ValueTask<byte[]> FitAsync(byte[] bound, bool parsesText, bool isValue, CancellationToken token)
    {
        for (int position = 0, at = 0;
            at < StoredIndex.MostKeyedBytes && IndexValues.KindOf(bound.AsSpan(at)) is { } kind; position++)
        {
            byte[] item = bound[at..(at + IndexValues.LengthOf(bound.AsSpan(at)))];
            if (kind != ValueKind.Null && !_seen.ContainsKey((position, kind)))
            {
                // Without a sample, the answer is the same for an item of any type.
                if (await FindSampleAsync(bound[..at], position, kind, token) is not { } sample) break;
                if (position >= sample.Length && !isValue) break;
                if (position >= sample.Length)
                    throw new ArgumentException(
                        $"The value has more items than the {sample.Length} of the index '{shape.Name}'.");
                byte[] fitting = sample[position] is { } known ? Fit(item, kind, known, position, parsesText) : item;
                (bound, item) = ([.. bound[..at], .. fitting, .. bound[(at + item.Length)..]], fitting);
            }
            at += item.Length;
        }
        return bound;
    }

    private byte[] Fit(byte[] item, ValueKind kind, object sample, int position, bool parsesText)
    {
        ValueKind held = IndexValues.KindOf(IndexValues.Encode(sample))!.Value;
        _seen[(position, held)] = true;
        if (held == kind) return item;
        if (parsesText && kind == ValueKind.Text && IndexValues.AsciiOf(item) is { } text
            && Parse(text, sample) is { } value)
            return IndexValues.Encode(value);
        string names = sample is Enum ? $" ({string.Join(", ", Enum.GetNames(sample.GetType()).Take(20))})" : "";
        throw new ArgumentException($"The index '{shape.Name}' holds values of the type {sample.GetType().Name}{names}"
            + $"{(position > 0 ? $" as item {position + 1}" : "")}, "
            + $"and the query's {kind.ToString().ToLowerInvariant()} is not one." + (!parsesText ? "" : sample switch
            {
                string => " Put text between double quotes, as in JSON.",
                DateTime or DateTimeOffset or DateOnly => " Write a date as 2027-01-31 or 2027-01-31T12:00:00Z.",
                _ => "",
            }));
    }

    /// <summary>
    /// Finds the items of a value that begins with some others. If possible, its next item has the kind.
    /// </summary>
    private async Task<object?[]?> FindSampleAsync(byte[] start, int position, ValueKind kind, CancellationToken token)
    {
        if (await FindReadyAsync(token) is not { } index) return null;
        byte[] prefix = [.. index.Entries(rows.Service), .. start];
        (byte first, byte end) = IndexValues.TagsOf(kind);
        // Null sorts first, so the last entry has an item if any has.
        KeyRange[] ranges = [new((byte[])[.. prefix, first], (byte[])[.. prefix, end]), KeyRange.Prefix(prefix)];
        var last = new ScanOptions(Limit: 8, Reverse: true);
        foreach (KeyRange range in ranges)
        {
            await foreach (KeyValueEntry entry in rows.Store.ScanAsync(range, last, token))
            {
                object?[][] values = await ReadValuesAsync(IndexEntries.StateOf(entry), token);
                // The state may have changed, so that none of its values begins like the entry.
                if ((Array.Find(values, items => KindAt(items) == kind) ?? values.FirstOrDefault()) is { } sample)
                    return sample;
            }
        }
        return null;

        ValueKind? KindAt(object?[] items) =>
            items.ElementAtOrDefault(position) is { } item ? IndexValues.KindOf(IndexValues.Encode(item)) : null;
    }

    private async ValueTask<StoredIndex?> FindReadyAsync(CancellationToken token) =>
        rows.Catalog.Known.Find(shape) is { Stage: IndexStage.Ready } known ? known
        : (await rows.Catalog.ReadAsync(token)).Find(shape) is { Stage: IndexStage.Ready } built ? built
        : null;

    private async Task<object?[][]> ReadValuesAsync(StateAddress address, CancellationToken token)
    {
        try
        {
            return await rows.ReadAsync(address, token) is { Value: { } stored }
                ? [.. IndexValues.ItemsOfAll(valuesOf(address, stored))]
                : [];
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            // A damaged state must not fail the queries that do not match it.
            return [];
        }
    }
}
