using System.Text;
using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell.Tests;

public sealed class TopTests
{
    private readonly FakeCluster _cluster = new();
    private AdministrationAnswer? _answer = new(AdministrationStatus.Done, "")
    {
        Nodes = [Node("a", NodeState.Up), Node("b", NodeState.Up), Node("c", NodeState.Suspect)],
        Groups = [Group(1, "", "a", 1000), Group(2, "k", "b", 3000), Group(3, "x y", null, 500)],
    };

    public TopTests() => _cluster.Administration =
        _ => Task.FromResult(_answer ?? throw new UnavailableException("no\e[2J leader"));

    [Fact]
    public async Task A_pipe_gets_one_view_with_the_busiest_first() => Assert.Equal("""
        03:04:05Z  4,000 ops/s  2 of 3 nodes up  3 groups, 1 without a leader  21 keys  4.5 KiB

        NODE  STATE    OPS/S  SHARE       LEADERS  REPLICAS   SIZE
        b     up       3,000  ########..        1         3  100 B
        a     up       1,000  ##........        1         3  100 B
        c     suspect      0  ..........        1         3  100 B

        GROUP  LEADER  OPS/S  SHARE       KEYS     SIZE  START
        g2     b       3,000  ########..     7  1.5 KiB  k
        g1     a       1,000  ##........     7  1.5 KiB  ""
        g3     (none)      0  ..........     7  1.5 KiB  "x y"

        """, await RunAsync("top"));

    [Fact]
    public async Task Json_has_a_line_for_each_view_even_on_a_terminal()
    {
        var screen = new FakeScreen();
        string[] lines = (await RunAsync("top --json --count 2 --limit 1", screen)).TrimEnd().Split('\n');
        Assert.Equal([4000, 4000],
            lines.Select(line => JsonElement.Parse(line).GetProperty("operationsPerSecond").GetInt32()));
        Assert.Equal(1, JsonElement.Parse(lines[0]).GetProperty("groups").GetArrayLength());
        Assert.Empty(screen.Views);
    }

    [Fact]
    public async Task The_live_view_outlasts_an_outage_and_ends_when_the_user_quits()
    {
        var screen = new FakeScreen();
        AdministrationAnswer? healthy = _answer;
        screen.Drawn = () =>
        {
            _answer = screen.Views.Count == 2 ? null : healthy;
            if (screen.Views.Count == 4) screen.Quit.SetResult();
        };
        Assert.Equal("", await RunAsync("top", screen));
        Assert.Equal(@"NO ANSWER, trying again. q quits. no\x1b[2J leader", screen.Views[2][0]);
        Assert.Equal(screen.Views[1].Skip(1), screen.Views[2].Skip(1));
        Assert.Equal(screen.Views[1], screen.Views[3]);
        Assert.True(screen.IsDisposed);
    }

    [Fact]
    public async Task A_pipe_gets_the_error_of_an_outage()
    {
        _answer = null;
        Assert.StartsWith("ERR Unavailable: top: ", await RunAsync("top"));
    }

    [Fact]
    public async Task A_large_cluster_with_odd_names_fits_the_screen_and_cannot_control_it()
    {
        const string Odd = "\e]0;\a\u009b\u202e\r\n";
        _answer = _answer! with
        {
            Nodes = [.. Enumerable.Range(0, 50).Select(number => Node(Odd + number, NodeState.Up))],
            Groups = [.. Enumerable.Range(1, 1000).Select(number => Group((uint)number, Odd, Odd, number))],
        };
        var screen = new FakeScreen();
        await RunAsync("top --count 1", screen);
        IReadOnlyList<string> view = screen.Views[^1];
        Assert.Equal(screen.Height, view.Count);
        Assert.Contains(view, line => line.StartsWith("GROUP (9 of 1000)", StringComparison.Ordinal));
        Assert.DoesNotContain(string.Concat(view), character => char.IsControl(character) || character == '\u202e');
    }

    private static NodeOverview Node(string name, NodeState state) => new(new NodeName(name), "", state, 3, 1, 100);

    private static GroupOverview Group(uint id, string start, string? leader, double load) => new(
        new GroupDescriptor(new GroupId(id), Encoding.UTF8.GetBytes(start), [], RangeVersion: 1, ConfigVersion: 1, []),
        Bytes: 1536, Keys: 7, leader is null ? null : new NodeName(leader), load, Operation: null);

    private async Task<string> RunAsync(string line, IScreen? screen = null)
    {
        using var output = new MemoryStream();
        var options = new ShellOptions { TimeProvider = new StoppedTime(skipped: TimeSpan.FromSeconds(1)) };
        var context = new ShellContext(_cluster, _cluster, null, null, options, new PlainOutput(output))
        {
            OpenScreen = screen is null ? null : () => screen,
        };
        await new CommandRunner(context).RunAsync(null, () => Lexer.Split(Encoding.UTF8.GetBytes(line)), default);
        return Encoding.UTF8.GetString(output.ToArray());
    }

    private sealed class FakeScreen : IScreen
    {
        public int Height => 24;

        public List<IReadOnlyList<string>> Views { get; } = [];

        public Action? Drawn { get; set; }

        public TaskCompletionSource Quit { get; } = new();

        public bool IsDisposed { get; private set; }

        public void Draw(IReadOnlyList<string> lines)
        {
            Views.Add(lines);
            Drawn?.Invoke();
        }

        public Task WaitForQuitAsync(CancellationToken cancellationToken) => Quit.Task.WaitAsync(cancellationToken);

        public void Dispose() => IsDisposed = true;
    }
}
