using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>The report of a copy while it grows. Thread-safe.</summary>
internal sealed class CopyTally
{
    private const int MostProblems = 100, MostProblemLength = 2000;

    private readonly Lock _lock = new();
    private readonly HashSet<StateRecord> _unlisted = [];
    private readonly Dictionary<string, ILookup<SourceKey, StateRecord>> _bySourceKey = [];

    public CopyReport Report { get; private set; } = new();

    /// <summary>Those of the expected states that the source has not listed so far.</summary>
    public IReadOnlyCollection<StateRecord> Unlisted => _unlisted;

    public void Count(Func<CopyReport, CopyReport> change)
    {
        lock (_lock) Report = change(Report);
    }

    public void Count(PairOutcome outcome, bool writes) => Count(report => outcome switch
    {
        _ when writes => report with
        {
            Visited = report.Visited + 1,
            Copied = report.Copied + (outcome == PairOutcome.Copied ? 1 : 0),
        },
        PairOutcome.Equal or PairOutcome.Copied => report with { Equal = report.Equal + 1 },
        PairOutcome.Newer => report with { Newer = report.Newer + 1 },
        PairOutcome.Different => report with { Different = report.Different + 1 },
        _ => report with { Empty = report.Empty + 1 },
    });

    public void Fail(string problem, bool counts = true) => Count(report =>
    {
        string text = problem.Length > MostProblemLength ? $"{problem[..MostProblemLength]}..." : problem;
        return report with
        {
            Failed = report.Failed + (counts ? 1 : 0),
            Problems = report.Problems.Count < MostProblems && !report.Problems.Contains(text)
                ? [.. report.Problems, text]
                : report.Problems,
        };
    });

    /// <summary>Call this before the source is listed.</summary>
    public void Expect(IEnumerable<StateRecord> states) => _unlisted.UnionWith(states);

    public void NoteListed(ListedState listed)
    {
        lock (_lock)
        {
            if (_unlisted.Count == 0) return;
            if (listed.Row?.Key is not { } key)
            {
                _unlisted.ExceptWith(listed.Candidates.Select(one => new StateRecord(one.Grain, one.State.Name)));
                return;
            }
            if (!_bySourceKey.TryGetValue(key.Scheme, out ILookup<SourceKey, StateRecord>? states))
            {
                _bySourceKey[key.Scheme] = states = _unlisted
                    .SelectMany(state => SourceKeys.Of(key.Scheme, state), (state, source) => (state, source))
                    .ToLookup(one => one.source, one => one.state);
            }
            _unlisted.ExceptWith(states[key]);
        }
    }
}
