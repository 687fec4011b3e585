namespace Orleans.Raft.Grains;

/// <summary>Finds the address of a silo by its name. The name stays the same, while the address changes with every
/// start. Thread-safe.</summary>
internal sealed class SiloAddresses(IClusterMembershipService membership)
{
    private volatile Known? _known;

    /// <summary>The address of a silo that is up, or that has not been declared dead yet; null if there is none. If the
    /// table has several runs of the silo, the latest counts.</summary>
    public SiloAddress? Find(string silo) => Current().ByName.GetValueOrDefault(silo);

    /// <summary>The silos that are shutting down, by name.</summary>
    public IReadOnlyDictionary<string, SiloAddress> Leaving => Current().Leaving;

    /// <summary>The names of the silos that are up, each with the address it has now.</summary>
    public IReadOnlyDictionary<string, SiloAddress> Active => Current().ByName;

    /// <summary>
    /// The silo that is up and whose name sorts first; null if no silo is up. Two silos may both consider themselves
    /// first while their views of the cluster differ.
    /// </summary>
    public (string Name, SiloAddress Address)? First => Current().First;

    public string Describe() => string.Join(", ", Current().ByName.Keys.Order(StringComparer.Ordinal));

    private Known Current()
    {
        ClusterMembershipSnapshot snapshot = membership.CurrentSnapshot;
        if (_known is { } known && known.Version == snapshot.Version) return known;
        var byName = new Dictionary<string, SiloAddress>(StringComparer.Ordinal);
        var leaving = new Dictionary<string, SiloAddress>(StringComparer.Ordinal);
        foreach (ClusterMember member in snapshot.Members.Values)
        {
            if (member.Status == SiloStatus.ShuttingDown) leaving[member.Name] = member.SiloAddress;
            if (member.Status != SiloStatus.Active) continue;
            if (!byName.TryGetValue(member.Name, out SiloAddress? other)
                || other.Generation < member.SiloAddress.Generation)
                byName[member.Name] = member.SiloAddress;
        }
        string? first = byName.Keys.Min(StringComparer.Ordinal);
        return _known = new Known(snapshot.Version, byName, leaving, first is null ? null : (first, byName[first]));
    }

    private sealed record Known(MembershipVersion Version, Dictionary<string, SiloAddress> ByName,
        Dictionary<string, SiloAddress> Leaving, (string Name, SiloAddress Address)? First);
}
