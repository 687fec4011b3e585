using System.Diagnostics;
using System.Text;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Orleans.Raft.Shell;

/// <summary>Writes results to a terminal, with colours and progress bars.</summary>
/// <param name="rawStream">Receives binary output.</param>
internal sealed class TerminalOutput(IAnsiConsole console, Stream rawStream) : ShellOutput
{
    private static readonly ProgressColumn[] s_columns =
        [new TaskDescriptionColumn(), new ProgressBarColumn(), new SpinnerColumn()];
    private static readonly Style s_good = new(Color.Green);
    private static readonly Style s_muted = new(Color.Grey);
    private static readonly Style s_key = new(Color.Aqua);
    private static readonly Style s_warning = new(Color.Yellow);
    private static readonly Style s_bad = new(Color.Red);

    public override void Line(string text) => base.Line(MessageFields.Quote(text));

    public override void Raw(ReadOnlySpan<byte> bytes)
    {
        rawStream.Write(bytes);
        rawStream.Flush();
    }

    public override ValueTask FlushAsync() => default;

    public override ValueTask FlushIfFullAsync() => default;

    public override Task WithProgressAsync(string title, Func<IProgressSink, Task> work) =>
        console.Progress().AutoClear(true).Columns(s_columns).StartAsync(context => work(
            new ProgressBar(context.AddTask(Markup.Escape(title), autoStart: true, maxValue: 1))));

    public override Task WithStepsAsync(string title, Func<Action<string>, Task> work) =>
        console.Status().StartAsync(Fit(title), status => work(step => status.Status = Fit(step)));

    protected override void Emit(OutputStyle style, ReadOnlySpan<byte> text) =>
        console.Write(new UnwrappedText(Encoding.UTF8.GetString(text), style switch
        {
            OutputStyle.Good => s_good,
            OutputStyle.Muted => s_muted,
            OutputStyle.Key => s_key,
            OutputStyle.Warning => s_warning,
            OutputStyle.Bad => s_bad,
            _ => Style.Plain,
        }));

    /// <summary>
    /// Truncates text to fit beside the spinner, and converts it to markup. If the line wrapped, the next step could
    /// not overwrite it.
    /// </summary>
    private string Fit(string text)
    {
        const int Beside = 4;
        return Markup.Escape(ScreenText.Fit(OneLine(text), Math.Max(1, console.Profile.Width - Beside)));
    }

    /// <summary>
    /// Text that leaves line wrapping to the terminal, so that a long value that a user copies from the terminal has no
    /// extra newlines.
    /// </summary>
    private sealed class UnwrappedText(string text, Style style) : Renderable
    {
        protected override IEnumerable<Segment> Render(RenderOptions options, int maxWidth) =>
            text == "\n" ? [Segment.LineBreak] : [new Segment(text, style)];
    }

    private sealed class ProgressBar(ProgressTask task) : IProgressSink
    {
        private static readonly TimeSpan EstimatesAfter = TimeSpan.FromSeconds(2);

        private long _beganAt = Stopwatch.GetTimestamp();

        public void Report(double? fraction, string text)
        {
            // A command's next step begins at zero again.
            if (fraction < task.Value) _beganAt = Stopwatch.GetTimestamp();
            if (fraction is > 0 and < 1 and var done && Stopwatch.GetElapsedTime(_beganAt) is var passed && passed > EstimatesAfter)
                text += $", about {passed.TotalSeconds * (1 - done) / done:F0} s left";
            task.IsIndeterminate = fraction is null;
            if (fraction is { } value) task.Value = value;
            task.Description = Markup.Escape(text);
        }
    }
}
