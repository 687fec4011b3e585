namespace Orleans.Raft.Core;

/// <summary>
/// Makes all quorum decisions for one configuration. A quorum is a majority of the voters and, while the configuration
/// is joint, also a majority of the outgoing voters. Learners and non-members do not count. Raft §6; Thesis §4.3.
/// </summary>
internal sealed class VoterSet
{
    private const int StackVoters = 32;

    // The incoming and outgoing voters, each once. Values and votes are indexed by position in this array.
    private readonly ReplicaId[] _members;
    private readonly int[] _incoming;
    private readonly int[] _outgoing;
    private readonly FaultPoints _faults;

    public VoterSet(Configuration configuration, FaultPoints faults)
    {
        _faults = faults;
        IEnumerable<Member> incoming = configuration.Voters;
        IEnumerable<Member> outgoing = configuration.Outgoing;
        if (faults.Has(FaultPoint.LearnerCounted)) incoming = incoming.Concat(configuration.Learners);
        if (faults.Has(FaultPoint.JointQuorumCountedAsSimple)) outgoing = [];

        _members = [.. incoming.Concat(outgoing).Select(member => member.Id).Distinct().Order()];
        _incoming = [.. incoming.Select(member => PositionOf(member.Id))];
        _outgoing = [.. outgoing.Select(member => PositionOf(member.Id))];
    }

    public IReadOnlyList<ReplicaId> Members => _members;

    public int Count => _members.Length;

    /// <summary>The replica's position among the voters; -1 if it does not vote.</summary>
    public int PositionOf(ReplicaId replica) => Array.IndexOf(_members, replica);

    /// <summary>Whether this replica is the only voter.</summary>
    public bool IsOnly(ReplicaId replica) => _members.Length == 1 && _members[0] == replica;

    /// <summary>The largest value that a quorum has reached. May reorder <paramref name="values"/>, which holds one for
    /// each of <see cref="Members"/>, in their order.</summary>
    public ulong ReachedByQuorum(Span<ulong> values)
    {
        Invariant.Require(values.Length == _members.Length && values.Length > 0,
            $"a quorum needs at least one voter and one value per voter, "
            + $"but got {values.Length} values for {_members.Length} voters");
        if (_outgoing.Length == 0)
        {
            values.Sort();
            return values[values.Length - MajorityOf(values.Length)];
        }

        return Math.Min(ReachedByMajority(_incoming, values), ReachedByMajority(_outgoing, values));
    }

    /// <summary>Whether these replicas form a quorum.</summary>
    public bool IsQuorum(HashSet<ReplicaId> granted)
    {
        if (_faults.Has(FaultPoint.RemovedReplicaCounted)) return granted.Count >= MajorityOf(_incoming.Length);
        return HasMajority(_incoming, granted) && (_outgoing.Length == 0 || HasMajority(_outgoing, granted));
    }

    /// <summary>
    /// Whether these refusals make a quorum impossible. With an even number of voters, half are enough.
    /// </summary>
    public bool IsRefused(HashSet<ReplicaId> refused) =>
        LacksMajority(_incoming, refused) || (_outgoing.Length > 0 && LacksMajority(_outgoing, refused));

    private bool HasMajority(int[] voters, HashSet<ReplicaId> agreeing) =>
        CountOf(voters, agreeing) >= MajorityOf(voters.Length);

    private bool LacksMajority(int[] voters, HashSet<ReplicaId> refusing) =>
        voters.Length - CountOf(voters, refusing) < MajorityOf(voters.Length);

    private int CountOf(int[] voters, HashSet<ReplicaId> replicas)
    {
        int count = 0;
        foreach (int position in voters)
            if (replicas.Contains(_members[position])) count++;
        return count;
    }

    private static ulong ReachedByMajority(int[] voters, ReadOnlySpan<ulong> values)
    {
        Span<ulong> own = voters.Length <= StackVoters ? stackalloc ulong[voters.Length] : new ulong[voters.Length];
        for (int i = 0; i < own.Length; i++) own[i] = values[voters[i]];
        own.Sort();
        return own[own.Length - MajorityOf(own.Length)];
    }

    private static int MajorityOf(int voters) => (voters / 2) + 1;
}
