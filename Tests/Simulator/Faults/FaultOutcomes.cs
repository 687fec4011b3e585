using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Follows the background work of faults, and counts the faults that really happened.</summary>
internal sealed class FaultOutcomes(StoreCluster cluster, Action<string> violated)
{
    private readonly SortedDictionary<FaultKind, int> _counts = [];

    // Background work of faults. A result of true means that the fault happened.
    private readonly List<(Fault Fault, Running<bool> Work)> _begun = [];

    // Faults that count once the number of failed operations of a disk or database has grown.
    private readonly List<(Fault Fault, ISimulatedMedium Medium, long Before)> _failing = [];

    public IReadOnlyDictionary<FaultKind, int> Counts => _counts;

    /// <summary>The number of background jobs that must still end, such as the replacement of a disk.</summary>
    public int Repairs { get; private set; }

    public bool IsIdle => _begun.Count == 0 && Repairs == 0;

    public IEnumerable<string> DescribeBegun() =>
        _begun.Select(begun => $"{begun.Fault.Number} {FaultSchedule.NameOf(begun.Fault.Kind)}");

    public void Count(FaultKind kind) => _counts[kind] = _counts.GetValueOrDefault(kind) + 1;

    public void ExpectFailure(Fault fault, ISimulatedMedium medium, long before) =>
        _failing.Add((fault, medium, before));

    public void ForgetExpectedFailures() => _failing.Clear();

    /// <summary>Counts the faults that have taken effect since the last call.</summary>
    public void Collect()
    {
        CountBegun();
        foreach (var failed in _failing.FindAll(failing => failing.Medium.FailedOperations > failing.Before))
        {
            _failing.Remove(failed);
            Count(failed.Fault.Kind);
        }
    }

    /// <summary>Starts background work. The fault counts if the work returns true.</summary>
    public void Follow(Fault fault, Func<Task<bool>> work) => _begun.Add((fault, cluster.Begin(work)));

    /// <summary>Starts background work that must end before the run does.</summary>
    public void Repair(Func<Task> work)
    {
        Repairs++;
        _ = cluster.Begin(async () =>
        {
            try
            {
                await work();
                Repairs--;
            }
#pragma warning disable CA1031 // Every exception is reported as a violation.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                violated($"a repair failed: {failure}");
            }
        });
    }

    private void CountBegun()
    {
        foreach ((Fault fault, Running<bool> work) in _begun.FindAll(begun => begun.Work.HasEnded))
        {
            _begun.Remove((fault, work));
            if (work.Failure is { } failure)
                violated($"fault {fault.Number} {FaultSchedule.NameOf(fault.Kind)}: {failure}");
            else if (work.Result) Count(fault.Kind);
        }
    }
}
