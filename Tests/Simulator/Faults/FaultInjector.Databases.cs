using Orleans.Raft.Core;
using Orleans.Raft.Storage.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <content>Faults of nodes whose storage is a slot in a database, which any process may open.</content>
internal sealed partial class FaultInjector
{
    /// <summary>
    /// Opens a node's storage in a second process, as if the node had died. The first process may be paused, or have a
    /// flush that arrives late. Some nodes keep talking to the first process, or are partitioned together with it. If
    /// the first process is also cut off from its database, it cannot notice that it was replaced.
    /// </summary>
    private bool OpenElsewhere(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        NodeName[] others = [.. _cluster.AllNames.Where(name => name != victim)];
        random.Shuffle(others);
        int following = random.Next(others.Length);
        bool isParted = random.Next(2) == 0;
        bool isBlind = random.Next(2) == 0;
        bool isLate = random.Next(3) == 0;
        TimeSpan pause = random.Next(4) == 0 ? fault.Lasting * random.NextDouble() : TimeSpan.Zero;
        TimeSpan hold = TimeSpan.FromMilliseconds(isLate ? random.Next(1, 50) : 0);
        if (isLate) _cluster.Databases[victim].HangFlushes();
        In(hold, () =>
        {
            Action arrive = isLate ? _cluster.Databases[victim].LetHungFlushesBeLate() : () => { };
            In(fault.Lasting * random.NextDouble(), arrive);
            if (!_cluster.IsFormed(victim) || _cluster.EarlierOf(victim) is not null) return;
            if (isBlind) CutFromDatabase(fault, victim);
            OpenElsewhere(fault, victim, others[..following], isParted, pause);
        });
        return false; // The fault is counted when the first process notices that it is fenced.
    }

    private void OpenElsewhere(Fault fault, NodeName victim, NodeName[] following, bool isParted, TimeSpan pause)
    {
        Note(fault, $"{victim} is opened elsewhere, too; followed by {string.Join(' ', following)}"
            + (isParted ? ", cut off with it" : "")
            + (pause > TimeSpan.Zero ? $", after {pause.TotalMilliseconds:F0} ms of being paused" : ""));
        if (pause > TimeSpan.Zero) _cluster.Pause(victim);
        if (isParted)
        {
            NodeName[] rest = [.. _cluster.AllNames.Where(name => name != victim && !following.Contains(name))];
            CutWhile(fault, [.. BothWays(following, rest)]);
        }
        _cluster.StartElsewhere(victim, following.ToHashSet(), isParted);
        In(pause, () => Resume(victim));
        After(fault, () => _cluster.Network.Guide(victim));
    }

    private void CutFromDatabase(Fault fault, NodeName victim)
    {
        Note(fault, $"{victim} does not reach its database");
        SimulatedDatabase database = _cluster.Databases[victim];
        database.CutConnections();
        After(fault, database.MendConnections);
    }

    /// <summary>
    /// If two processes have opened a node's storage, the node in the earlier process must stop by itself. This method
    /// then ends that process.
    /// </summary>
    private void StopReplaced()
    {
        if (_cluster.Databases.Count == 0) return;
        foreach (NodeName name in _cluster.AllNames)
        {
            if (_cluster.EarlierOf(name) is not { Replaced.IsCompleted: true } || _cluster.IsPaused(name)) continue;
            _trace.Note($"the earlier opening of {name} stops");
            _cluster.StopEarlier(name);
            _outcomes.Count(FaultKind.SecondOpening);
        }
    }

    private bool LoseConnections(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        SimulatedDatabase database = _cluster.Databases[victim];
        database.BrokenPerMille = random.Next(10, 400);
        Note(fault, $"the connection to the database of {victim} breaks in {database.BrokenPerMille} of 1000 requests");
        After(fault, () => database.BrokenPerMille = 0);
        return true;
    }

    private bool LoseCommitAnswer(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        Note(fault, $"the answer to the next commit of {victim} is lost");
        SimulatedDatabase database = _cluster.Databases[victim];
        database.FailNext(DatabaseQuestion.Flush, FailureMoment.AfterIt);
        _outcomes.ExpectFailure(fault, database, database.Broken);
        return false; // The fault is counted later, when it takes effect.
    }

    private bool TakeDatabaseDown(Fault fault, Random random)
    {
        if (PickUp(random) is not { } victim) return false;
        Note(fault, $"the database of {victim} is down for {fault.Lasting.TotalMilliseconds:F0} ms");
        SimulatedDatabase database = _cluster.Databases[victim];
        database.IsDown = true;
        After(fault, () => database.IsDown = false);
        return true;
    }

    /// <summary>
    /// Whether a node could not start because its database did not answer, or because another process took its slot.
    /// That process's open request may have been sent earlier but arrived later.
    /// </summary>
    private bool IsDatabaseAway(NodeName name, Exception failure) => failure is Storage.FencedException
        or DatabaseException { Failure: DatabaseFailure.Unavailable } && _cluster.Databases.ContainsKey(name);
}
