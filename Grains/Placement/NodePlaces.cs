using System.Collections.Concurrent;
using Microsoft.Extensions.Options;
using Orleans.Raft.Core;

namespace Orleans.Raft.Grains;

/// <summary>
/// Tracks which silo hosts each node of the store, as far as this silo knows. Without slots, a node runs on the silo
/// with the same name. With slots, the slot registry's latest table gives the location. Thread-safe.
/// </summary>
internal sealed class NodePlaces(SiloAddresses silos, ILocalSiloDetails self, IOptions<OrleansRaftOptions> options)
{
    private readonly bool _areSlots = options.Value.Slots is not null;
    private readonly ConcurrentDictionary<NodeName, bool> _here = new();
    private volatile SlotTable _table = SlotTable.Empty;

    /// <summary>The registry's latest table that this silo has received.</summary>
    public SlotTable Table => _table;

    /// <summary>Records that this silo now hosts a slot.</summary>
    public void NoteHosted(NodeName slot) => _here[slot] = true;

    /// <summary>Records that this silo no longer hosts a slot.</summary>
    public void NoteGone(NodeName slot) => _here.TryRemove(slot, out _);

    /// <summary>Stores a table; false if it is older than the stored one.</summary>
    public bool Learn(SlotTable table)
    {
        if (table.Version < _table.Version) return false;
        _table = table;
        return true;
    }

    /// <summary>The address of the silo that hosts a node; null if no silo that is up hosts it.</summary>
    public SiloAddress? Find(NodeName node)
    {
        if (!_areSlots) return silos.Find(node.Value);
        if (_here.ContainsKey(node)) return self.SiloAddress;
        return HolderOf(node) is { } holder && silos.Find(holder.Silo) is { } address
            && address.ToParsableString() == holder.Address ? address : null;
    }

    /// <summary>The address of a silo that is shutting down while its node still works; else null.</summary>
    public SiloAddress? FindLeaving(NodeName node) =>
        options.Value.OutlivesGrains && Find(node) is null ? silos.Leaving.GetValueOrDefault(node.Value) : null;

    /// <summary>The name of the silo that hosts a node; null if it is not known.</summary>
    public string? SiloOf(NodeName node) => !_areSlots ? node.Value
        : _here.ContainsKey(node) ? self.Name
        : HolderOf(node)?.Silo;

    /// <summary>
    /// The name of the silo that hosts a slot; null if no silo that is up hosts it, or if the node is not a slot.
    /// </summary>
    public string? HostOfSlot(NodeName node) => _areSlots && Find(node) is not null ? SiloOf(node) : null;

    /// <summary>The other silos that hold slots, in any order.</summary>
    public IReadOnlyList<SiloAddress> Others() => [.. _table.Slots.Select(slot => Find(new NodeName(slot.Slot)))
        .OfType<SiloAddress>().Distinct().Where(address => !address.Equals(self.SiloAddress))];

    /// <summary>
    /// Describes a node's last known location, for the error message when the node cannot be reached.
    /// </summary>
    public string Describe(NodeName node) => (_areSlots, HolderOf(node)) switch
    {
        (false, _) => $"Silo {node} is not up. The silos that are up: {silos.Describe()}.",
        (true, { } holder) => $"{node} last ran on silo {holder.Silo}. The silos that are up: {silos.Describe()}.",
        (true, null) => $"{node} has no silo yet. The silos that are up: {silos.Describe()}.",
    };

    private SlotHolder? HolderOf(NodeName node) => _table.Find(node.Value)?.Holder;
}
