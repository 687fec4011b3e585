namespace Orleans.Raft.Histories;

/// <summary>Names the keys of a <see cref="TransactionLoad"/> and spreads them over its prefixes.</summary>
internal sealed class WorkloadKeys(IReadOnlyList<string> prefixes)
{
    private const string Infix = "txn/";

    public static bool Contains(string key) => key.Contains(Infix, StringComparison.Ordinal);

    /// <summary>Keys with consecutive numbers get different prefixes.</summary>
    public string Of(string kind, int number) => $"{prefixes[number % prefixes.Count]}{Infix}{kind}-{number}";

    public string[] Range(string kind, int first, int count) =>
        [.. Enumerable.Range(first, count).Select(number => Of(kind, number))];
}
