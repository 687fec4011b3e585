using System.Text;
using Spectre.Console;

namespace Orleans.Raft.Shell.Tests;

/// <summary>What a person sees on a terminal.</summary>
public sealed class OperatorTests : IDisposable
{
    private readonly FakeCluster _cluster = new();
    private readonly StringWriter _screen = new() { NewLine = "\n" };

    private TerminalOutput Output => new(
        AnsiConsole.Create(new AnsiConsoleSettings { Ansi = AnsiSupport.No, Out = new AnsiConsoleOutput(_screen) }), Stream.Null);

    public void Dispose() => _screen.Dispose();

    [Fact]
    public async Task The_status_lists_a_dead_node_first()
    {
        await RunAsync("kill node-3");
        Assert.Matches(@"^.+\.\n\nNODE +STATE.*\nnode-3 +down", await RunAsync("status"));
        Assert.StartsWith("group g1 ", await RunAsync("status --all"));
    }

    [Fact]
    public void Only_messages_are_shown_with_blanks()
    {
        Output.Line($"group start={Fields.Of("a b")} problem={Fields.Of(@"No replica in C:\x20")}");
        Assert.Equal(@"group start=a\x20b problem=""No replica in C:\\x20""", _screen.ToString().TrimEnd());
    }

    [Fact]
    public async Task The_help_has_headings() => Assert.Contains("\n\nMonitoring:\n  status ", await RunAsync("help"));

    [Fact]
    public async Task An_unknown_grain_type_gets_a_note_instead_of_nil() =>
        Assert.Equal("Note: no state of this type is stored.\n", await RunAsync("state get ordre a"));

    [Fact]
    public async Task An_export_warns_of_a_name_that_promises_another_format() =>
        Assert.StartsWith("Warning: in spite of its name", await RunAsync("export no-such-folder/out.csv"));

    [Theory]
    [InlineData("y\n", true)]
    [InlineData("n\bYes\n", true)]
    [InlineData("\n", false)]
    [InlineData("y\u0003", false)]
    [InlineData("state del tally 1\n", false)]
    public void Only_yes_confirms(string keys, bool confirms) => Assert.Equal(confirms, Confirmation.Ask(new ScriptedTerminal(keys), "Sure?"));

    private async Task<string> RunAsync(string line)
    {
        _screen.GetStringBuilder().Clear();
        await new CommandRunner(new ShellContext(_cluster, _cluster, _cluster, _cluster, new ShellOptions { Log = _screen }, Output))
            .RunAsync(where: null, () => CommandWords.OfLine(Encoding.UTF8.GetBytes(line)), default);
        return _screen.ToString().ReplaceLineEndings("\n");
    }
}
