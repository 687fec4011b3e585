namespace Orleans.Raft.Hosts;

/// <summary>A kind of network partition. All kinds drop packets silently.</summary>
/// <param name="Name">Its name in <c>--cuts</c>.</param>
/// <param name="Hears">Whether packets from the majority reach the minority.</param>
/// <param name="IsHeard">Whether packets from the minority reach the majority.</param>
/// <param name="ClientsReachIt">Clients that know all silos can still reach the minority.</param>
internal sealed record CutKind(string Name, bool Hears = false, bool IsHeard = false, bool ClientsReachIt = false,
    bool IsSplit = false)
{
    /// <summary>The number of hosts needed for a minority of two.</summary>
    private const int HostsToSplit = 5;

    private static readonly CutKind[] s_all =
    [
        new("alone"),
        new("peers", ClientsReachIt: true),
        new("deaf", IsHeard: true),
        new("mute", Hears: true),
        new("split", IsSplit: true),
    ];

    public static IReadOnlyList<CutKind> Of(int hosts) =>
        [.. s_all.Where(kind => !kind.IsSplit || hosts >= HostsToSplit)];

    /// <summary>Draws the silos of the minority, numbered from 0.</summary>
    public int[] Draw(int hosts, Random random)
    {
        int[] all = [.. Enumerable.Range(0, hosts)];
        random.Shuffle(all);
        return [.. all.Take(IsSplit ? (hosts - 1) / 2 : 1).Order()];
    }

    /// <param name="inside">Ports of the minority.</param>
    /// <param name="outside">Ports of the other silos.</param>
    /// <param name="clients">Ports of the clients that know all silos, and of servers that the silos use.</param>
    public CutRules Rules(string table, string[] inside, string[] outside, string[] clients)
    {
        var rules = new CutRules(table);
        string[] parted = ClientsReachIt ? outside : [.. outside, .. clients];
        if (!Hears) rules.Cut(parted, inside);
        if (!IsHeard) rules.Cut(inside, parted);
        return rules;
    }
}
