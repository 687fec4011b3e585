using System.Runtime.CompilerServices;

namespace Orleans.Raft.Node;

/// <summary>The branches from the root of a map down to a leaf.</summary>
internal struct MapPath
{
    // A map of 2^31 keys has fewer levels than this.
    private const int Capacity = 16;

    private BranchArray _branches;
    private int _depth;

    /// <summary>The leaf's parent; null if the leaf is the root.</summary>
    public readonly MapBranch? Last => _depth == 0 ? null : _branches[_depth - 1];

    public void Add(MapBranch branch) => _branches[_depth++] = branch;

    /// <summary>Adds the leaf's growth to the totals of every branch on the path.</summary>
    public readonly void Grow(int entries, long bytes)
    {
        for (int i = 0; i < _depth; i++) _branches[i].Grow(entries, bytes);
    }

    /// <summary>Records a row's deadline in every branch on the path.</summary>
    public readonly void NoteDeadline(long deadline)
    {
        for (int i = 0; i < _depth; i++)
            _branches[i].EarliestDeadline = Math.Min(_branches[i].EarliestDeadline, deadline);
    }

    [InlineArray(Capacity)]
    private struct BranchArray
    {
        private MapBranch _item;
    }
}
