namespace Orleans.Raft.Simulator;

/// <summary>
/// What the keys of one caller may hold; null stands for a missing key. The caller makes one call at a time, so this is
/// exact unless a row has a deadline, or a write got no answer and may still be applied at any time.
/// </summary>
internal sealed class RangeModel(IReadOnlyList<string> keys)
{
    private readonly Dictionary<string, string?[]> _written = keys.ToDictionary(key => key, _ => new string?[] { null });
    private readonly Dictionary<string, List<string?>> _late = keys.ToDictionary(key => key, _ => new List<string?>());

    /// <param name="values">The values that the write can leave.</param>
    public void NoteWrite(IEnumerable<string> written, string?[] values, bool isAnswered)
    {
        foreach (string key in written)
        {
            if (isAnswered) _written[key] = values;
            else _late[key].AddRange(values);
        }
    }

    /// <summary>Why a number cannot be that of the existing keys among the given ones; null if it can.</summary>
    public string? CheckCount(IReadOnlyList<string> among, long count)
    {
        int least = among.Count(key => !ValuesOf(key).Contains(null));
        int most = among.Count(key => ValuesOf(key).Any(value => value is not null));
        return count < least || count > most ? $"{count} rows, but there are {least} to {most}" : null;
    }

    /// <summary>Why the given keys cannot hold these rows; null if they can.</summary>
    public string? CheckRows(IReadOnlyList<string> among, IReadOnlyDictionary<string, string> rows) => among
        .Where(key => !ValuesOf(key).Contains(rows.GetValueOrDefault(key)))
        .Select(key => $"{key} with {rows.GetValueOrDefault(key) ?? "nothing"}, but it holds "
            + string.Join(" or ", ValuesOf(key).Select(value => value ?? "nothing")))
        .Concat(rows.Keys.Except(among).Select(key => $"{key}, which is not in its range"))
        .FirstOrDefault();

    private IEnumerable<string?> ValuesOf(string key) => _written[key].Concat(_late[key]);
}
