namespace Orleans.Raft.Shell;

/// <summary>Finds the words that a user most likely meant by a mistyped one.</summary>
internal static class Spelling
{
    private const int MostNamed = 4;
    private const int LongestWord = 32;
    private const int ShortestPrefix = 3;

    /// <summary>
    /// The known words that the fewest slips turn into the typed one: at most one slip in a short word, and two in
    /// others. If there is none, the words that begin with the typed one. Case does not count.
    /// </summary>
    /// <param name="known">Words in lower-case ASCII.</param>
    public static List<string> Likely(ReadOnlySpan<byte> typed, IEnumerable<string> known)
    {
        if (typed.IsEmpty || typed.Length > LongestWord) return [];
        Span<char> word = stackalloc char[typed.Length];
        for (int at = 0; at < word.Length; at++) word[at] = char.ToLowerInvariant((char)typed[at]);
        List<string> nearest = [], longer = [];
        int fewest = word.Length <= 4 ? 1 : 2;
        foreach (string candidate in known)
        {
            if (word.Length >= ShortestPrefix && candidate.AsSpan().StartsWith(word)) longer.Add(candidate);
            int slips = Slips(word, candidate);
            if (slips > fewest) continue;
            if (slips < fewest) nearest.Clear();
            fewest = slips;
            nearest.Add(candidate);
        }
        return nearest.Count > 0 ? nearest : longer;
    }

    /// <summary>A question that names the words, followed by a blank; empty if there are none.</summary>
    public static string Ask(IEnumerable<string> likely) => likely.Take(MostNamed).ToArray() switch
    {
        [] => "",
        [var only] => $"did you mean {only}? ",
        [.. var first, var last] => $"did you mean {string.Join(", ", first)} or {last}? ",
    };

    /// <summary>How many letters must be added, removed, replaced or swapped with their neighbour.</summary>
    private static int Slips(ReadOnlySpan<char> typed, string known)
    {
        int width = known.Length + 1;
        Span<int> slips = stackalloc int[(typed.Length + 1) * width];
        for (int row = 0; row <= typed.Length; row++)
        {
            for (int column = 0; column < width; column++)
            {
                int at = (row * width) + column;
                slips[at] = row + column;
                if (row == 0 || column == 0) continue;
                int replaced = slips[at - width - 1] + (typed[row - 1] == known[column - 1] ? 0 : 1);
                slips[at] = Math.Min(replaced, Math.Min(slips[at - 1], slips[at - width]) + 1);
                if (row > 1 && column > 1 && typed[row - 1] == known[column - 2] && typed[row - 2] == known[column - 1])
                    slips[at] = Math.Min(slips[at], slips[at - (2 * width) - 2] + 1);
            }
        }
        return slips[^1];
    }
}
