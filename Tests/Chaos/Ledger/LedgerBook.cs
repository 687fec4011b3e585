using System.Globalization;
using Orleans.Raft.Chaos;

namespace Orleans.Raft.Ledger;

/// <summary>Records the writes and their acknowledgements, in a process that is never killed.</summary>
public sealed class LedgerBook(ulong seed)
{
    private readonly List<bool> _acknowledged = [];
    private readonly Random _random = new((int)seed);

    public int Written => _acknowledged.Count;

    public int Acknowledged { get; private set; }

    /// <summary>
    /// Creates the next write. Every key is written only once, so no later write can hide a lost one.
    /// </summary>
    public int Next()
    {
        _acknowledged.Add(false);
        return _acknowledged.Count - 1;
    }

    public void Acknowledge(int write)
    {
        _acknowledged[write] = true;
        Acknowledged++;
    }

    public bool IsAcknowledged(int write) => _acknowledged[write];

    /// <summary>The key of a write. The keys cover all groups of a store whose ranges divide printable ASCII.</summary>
    public static string KeyOf(int write) =>
        Keys.FirstCharacters[write % Keys.FirstCharacters.Length] + write.ToString("d8", CultureInfo.InvariantCulture);

    public string ValueOf(int write) => $"v{seed}-{write}";

    /// <summary>A whole number from <paramref name="first"/> to <paramref name="last"/>, from the seed.</summary>
    public int Draw(int first, int last) => _random.Next(first, last + 1);
}

/// <summary>What a run found.</summary>
/// <param name="Lost">Acknowledged writes that were missing or different; must be empty.</param>
/// <param name="Recoveries">After each kill, the time until all groups took writes again.</param>
public sealed record LedgerResult(int Kills, int Written, int Acknowledged, int UnacknowledgedFound,
    IReadOnlyList<string> Lost, IReadOnlyList<TimeSpan> Recoveries);
