using Orleans.Raft.Core;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests.Control;

/// <summary>
/// Upgrades three nodes of the previous release among crashes, rollbacks, new controllers and wrong clocks. The model
/// knows for how long all nodes have really run the new version since the last rollback.
/// </summary>
internal sealed class FormatHoldModel(int seed, FaultPoints faults = default)
{
    private const int Old = FeatureLevel.Floor;

    private static readonly int New = FeatureLevel.Highest.Number;
    private static readonly TimeSpan Hold = TimeSpan.FromHours(2);
    private static readonly TimeSpan Step = TimeSpan.FromSeconds(20);
    private static readonly NodeName[] s_nodes = [new("node-1"), new("node-2"), new("node-3")];

    private readonly Random _random = new(seed);
    private readonly MetaState _rows = new() { Level = Old };

    // The level of each node's program; null while it is down.
    private readonly int?[] _programs = [Old, Old, Old];
    private MetaRegistry _controller = null!;
    private TimeSpan _now;
    private TimeSpan _allNewFor;
    private ulong _reports;

    public void Run()
    {
        foreach (NodeName node in s_nodes) _rows.Nodes[node] = new NodeRow(node, default, "", NodeIntent.Member);
        TakeOver(clockError: default);
        for (int round = 0; round < 12 && _rows.Level == Old; round++)
        {
            Array.Fill(_programs, New);
            Pass(TimeSpan.FromMinutes(_random.Next(100)));
            int node = _random.Next(s_nodes.Length);
            switch (_rows.Level == Old ? _random.Next(5) : -1)
            {
                case 0: TakeOver(clockError: default); break;
                case 1: TakeOver(clockError: TimeSpan.FromDays(_random.Next(-40, 40))); break;
                case 2: Change(node, program: null); break;
                case 3: Change(node, Old); break;
                case 4: GoBackWhollyForADay(); break;
            }
        }
        Array.Fill(_programs, New);
        Pass(Hold + (2 * Step));
        Assert.True(_rows.Level == New, $"seed {seed}: the new formats never came");
    }

    private void Change(int node, int? program)
    {
        _programs[node] = program;
        if (program == Old) _allNewFor = TimeSpan.Zero;
        Pass(TimeSpan.FromMinutes(_random.Next(2, 30)));
    }

    /// <summary>A controller of the old version neither reads nor writes the hold's row.</summary>
    private void GoBackWhollyForADay()
    {
        (_now, _allNewFor) = (_now + TimeSpan.FromDays(1), TimeSpan.Zero);
        TakeOver(clockError: default);
    }

    private void TakeOver(TimeSpan clockError) =>
        _controller = new MetaRegistry(new Term(1), _rows, new PlacementOptions { SuspectAfter = Step * 1.5 }, _now)
        {
            Hold = new FormatHold(Hold, _rows.Hold, () => DateTimeOffset.UnixEpoch + _now + clockError, faults),
        };

    private void Pass(TimeSpan time)
    {
        for (TimeSpan end = _now + time; _now < end && _rows.Level == Old;)
        {
            _now += Step;
            if (_programs.All(program => program == New)) _allNewFor += Step;
            foreach ((NodeName node, int? program) in s_nodes.Zip(_programs))
            {
                if (program is not { } level) continue;
                _controller.Take(
                    node, new NodeReport(1, ++_reports, default, "", true, [], [], [], []) { Level = level }, _now);
            }
            _controller.RaiseLevel(_now);
            foreach (WriteOperation row in _controller.TakeUnwritten())
                MetaRows.Load(_rows, row.Key.Span, row.Value!.Value.Span);
            // The controller notices a crash one step late, and a run has at most twelve.
            Assert.True(_rows.Level == Old || _allNewFor + (12 * Step) >= Hold,
                $"seed {seed}: the way back closed after {_allNewFor}");
        }
    }
}
