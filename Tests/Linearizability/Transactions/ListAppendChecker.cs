namespace Orleans.Raft.Linearizability;

/// <summary>Decides whether a history of list transactions is strictly serializable, by the method of Elle.</summary>
/// <remarks>
/// The longest read of a list shows the order of its appends. Transaction A must come before B if B appended after A
/// (ww), if B read A's append (wr), if A read the list without B's append (rw), or if A was answered before B began
/// (real-time). A serial order exists exactly if these dependencies have no cycle. A transaction of unknown outcome
/// takes part only if one of its appends was read, and then it takes part with all its steps.
/// </remarks>
public sealed class ListAppendChecker
{
    private readonly Dictionary<int, ListTransaction> _transactions;
    private readonly Dictionary<string, ListRead> _longest;

    private ListAppendChecker(IEnumerable<ListTransaction> history)
    {
        _transactions = history.ToDictionary(transaction => transaction.Id);
        // Even a transaction that does not commit may read only committed data.
        _longest = AllReads.GroupBy(read => read.Key)
            .ToDictionary(reads => reads.Key, reads => reads.MaxBy(read => read.Elements.Count)!);
    }

    private IEnumerable<ListRead> AllReads => _transactions.Values.SelectMany(transaction => transaction.Reads);

    /// <summary>Describes an anomaly; null if there is none.</summary>
    public static string? FindAnomaly(IEnumerable<ListTransaction> history)
    {
        var checker = new ListAppendChecker(history);
        return checker.FindWrongElement() ?? checker.FindDivergence() ?? checker.FindCycle();
    }

    private string? FindWrongElement()
    {
        foreach (ListRead read in _longest.Values)
        {
            HashSet<int> seen = [];
            foreach (int element in read.Elements)
            {
                if (!seen.Add(element)) return $"duplicate append: {read} has {element} twice";
                if (_transactions.GetValueOrDefault(element) is not { } writer || !writer.Appends.Contains(read.Key))
                    return $"unknown element: {read} has {element}, which no transaction appended to it";
                if (writer.Outcome == OperationOutcome.Refused) return $"aborted read: {read} shows {writer}";
            }
        }
        return null;
    }

    private string? FindDivergence() => AllReads
        .Where(read => !read.Elements.SequenceEqual(_longest[read.Key].Elements.Take(read.Elements.Count)))
        .Select(read => $"incompatible reads: {read} is not a prefix of {_longest[read.Key]}")
        .FirstOrDefault();

    private string? FindCycle()
    {
        HashSet<int> seen = [.. _longest.Values.SelectMany(read => read.Elements)];
        ListTransaction[] committed = [.. _transactions.Values
            .Where(transaction => transaction.Outcome == OperationOutcome.Answered || seen.Contains(transaction.Id))];
        var graph = new DependencyGraph([.. DataDependencies(committed), .. RealTimeDependencies(committed)]);
        if (graph.FindCycle() is not { } cycle) return null;
        return $"dependency cycle: {string.Join(' ', cycle.Select(edge => edge.Kind))}" + string.Concat(cycle.Select(
            edge => $"\n  {_transactions[edge.Before]}\n    comes before T{edge.After}: {edge.Kind} {edge.Key}"));
    }

    private IEnumerable<Dependency> DataDependencies(ListTransaction[] committed)
    {
        ILookup<string, int> unread = committed
            .SelectMany(transaction => transaction.Appends, (transaction, key) => (Key: key, transaction.Id))
            .Except(_longest.Values.SelectMany(read => read.Elements, (read, id) => (read.Key, Id: id)))
            .ToLookup(append => append.Key, append => append.Id);
        foreach ((string key, IReadOnlyList<int> order) in _longest.Values)
        {
            for (int i = 0; i < order.Count; i++)
                foreach (int next in WritersAt(key, i + 1)) yield return new Dependency(order[i], next, "ww", key);
        }
        foreach (ListTransaction reader in committed)
        {
            foreach ((string key, IReadOnlyList<int> elements) in reader.Reads)
            {
                if (elements.Count > 0) yield return new Dependency(elements[^1], reader.Id, "wr", key);
                foreach (int next in WritersAt(key, elements.Count))
                    if (next != reader.Id) yield return new Dependency(reader.Id, next, "rw", key);
            }
        }

        // Appends that no read shows come after all others, in any order.
        IEnumerable<int> WritersAt(string key, int place) =>
            place < _longest[key].Elements.Count ? [_longest[key].Elements[place]] : unread[key];
    }

    /// <summary>
    /// The dependencies between transactions of which one was answered before the other began. Edges implied by
    /// transitivity are left out, so each transaction gets about one edge per client.
    /// </summary>
    private static IEnumerable<Dependency> RealTimeDependencies(ListTransaction[] committed)
    {
        var answered = new Queue<ListTransaction>(committed
            .Where(transaction => transaction.Outcome == OperationOutcome.Answered)
            .OrderBy(transaction => transaction.Returned));
        List<ListTransaction> latest = [];
        foreach (ListTransaction later in committed.OrderBy(transaction => transaction.Invoked))
        {
            while (answered.TryPeek(out ListTransaction? ended) && ended.Returned < later.Invoked)
            {
                latest.RemoveAll(earlier => earlier.Returned < ended.Invoked);
                latest.Add(answered.Dequeue());
            }
            foreach (ListTransaction earlier in latest) yield return new Dependency(earlier.Id, later.Id, "real-time");
        }
    }
}
