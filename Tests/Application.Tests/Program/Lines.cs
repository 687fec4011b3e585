using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Application.Tests;

/// <summary>The texts that stand for an account's collection and its changes. See <see cref="Script.Edits"/>.</summary>
internal static class Lines
{
    public const string Name = "lines", Clear = "clear";

    public static void Follow(string? edits, Action<int, int> set, Action<int> remove, Action clear)
    {
        foreach (string edit in edits?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [])
        {
            string[] parts = edit.Split('=');
            if (edit == Clear) clear();
            else if (parts[1] == "") remove(int.Parse(parts[0]));
            else set(int.Parse(parts[0]), int.Parse(parts[1]));
        }
    }

    /// <summary>The edits that would fill an empty collection.</summary>
    public static string Describe(IEnumerable<KeyValuePair<int, int>> entries) =>
        string.Join(' ', entries.Select(entry => $"{entry.Key}={entry.Value}"));

    /// <summary>Reads the entries backwards in pages, and says so if the count differs.</summary>
    public static async Task<string> ReadAsync(IPersistentDictionary<int, int> lines)
    {
        List<KeyValuePair<int, int>> entries = [];
        string? cursor = null;
        do
        {
            EntryPage<int, int> page = await lines.PageAsync(limit: 5, cursor, descending: true);
            entries.InsertRange(0, page.Entries.Reverse());
            cursor = page.Next;
        }
        while (cursor is not null);
        long count = await lines.CountAsync();
        return count == entries.Count ? Describe(entries) : $"{Describe(entries)}, but the count is {count}";
    }
}
