using System.Runtime.InteropServices;

namespace Orleans.Raft.Linearizability;

/// <summary>
/// A set of search configurations (results of applying operations in some order) without redundant members.
/// </summary>
internal sealed class Configurations(List<UnknownClass> classes)
{
    private readonly Dictionary<(UInt128 Taken, int State), List<Configuration>> _members = [];

    public IEnumerable<Configuration> Members => _members.Values.SelectMany(list => list);

    public int Count { get; private set; }

    /// <summary>
    /// Adds a configuration unless it is redundant. It is redundant if an existing configuration has applied the same
    /// operations, has the same state, and has enough unused operations of unknown outcome to continue in every way
    /// that the new configuration can.
    /// </summary>
    public bool Add(Configuration added)
    {
        ref var list = ref CollectionsMarshal.GetValueRefOrAddDefault(_members, (added.Taken, added.State), out _);
        if (list is null)
        {
            list = [added];
            Count++;
            return true;
        }
        foreach (Configuration other in list)
            if (other.Spent.IsWithin(added.Spent, classes)) return false;
        Count += 1 - list.RemoveAll(other => added.Spent.IsWithin(other.Spent, classes));
        list.Add(added);
        return true;
    }

    public void Clear()
    {
        _members.Clear();
        Count = 0;
    }
}
