using System.Buffers;
using System.Text;

namespace Orleans.Raft.Shell;

internal enum OutputStyle
{
    Normal,
    Good,
    Muted,
    Key,
    Warning,
    Bad,
}

/// <summary>Shows the progress of a long-running command.</summary>
internal interface IProgressSink
{
    /// <param name="fraction">0 to 1; null if it is not known.</param>
    void Report(double? fraction, string text);
}

/// <summary>Where results go. A terminal adds colours and progress, and shows messages with their blanks.</summary>
internal abstract class ShellOutput
{
    private readonly ArrayBufferWriter<byte> _escaped = new();

    /// <summary>The result of the running command if it has <c>--json</c>; otherwise null. While it is set, only
    /// <see cref="Ok"/>, <see cref="EndList"/> and <see cref="Error"/> can print.</summary>
    public JsonResult? Json { get; private set; }

    public void BeginJson() => Json = new JsonResult(text => Emit(OutputStyle.Normal, text));

    public void EndJson()
    {
        using JsonResult? json = Json;
        Json = null;
        json?.EndDocument();
    }

    public void Ok()
    {
        if (Json is { } json) json.Flag("ok", true);
        else EmitLine(OutputStyle.Good, "OK"u8);
    }

    /// <summary>Ends a list of results: in JSON with its bracket, and otherwise with a line that counts them.</summary>
    public void EndList(string count)
    {
        if (Json is { } json) json.End();
        else Line(count);
    }

    public void Nil() => EmitLine(OutputStyle.Muted, "(nil)"u8);

    public virtual void Line(string text) => EmitLine(OutputStyle.Normal, Encoding.UTF8.GetBytes(text));

    /// <summary>Prints arbitrary text as one line, with its control characters escaped.</summary>
    public void Text(string text, OutputStyle style = OutputStyle.Normal) => EmitLine(style, Encoding.UTF8.GetBytes(OneLine(text)));

    /// <summary>Prints a value in a form that the shell accepts as input.</summary>
    public void Value(ReadOnlySpan<byte> value) => EmitLine(OutputStyle.Normal, EscapeValue(value));

    public void Key(ReadOnlySpan<byte> key)
    {
        _escaped.ResetWrittenCount();
        ByteText.Append(_escaped, key);
        EmitLine(OutputStyle.Key, _escaped.WrittenSpan);
    }

    public void Row(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        _escaped.ResetWrittenCount();
        ByteText.Append(_escaped, key);
        Emit(OutputStyle.Key, _escaped.WrittenSpan);
        Emit(OutputStyle.Normal, "\t"u8);
        EmitLine(OutputStyle.Normal, EscapeValue(value));
    }

    public void Mismatch(ReadOnlyMemory<byte>? current)
    {
        Emit(OutputStyle.Muted, "MISMATCH "u8);
        if (current is { } value) Value(value.Span);
        else Nil();
    }

    /// <param name="found">The state that was found instead, in printable form.</param>
    public void Mismatch(string found)
    {
        Emit(OutputStyle.Muted, "MISMATCH "u8);
        Line(found);
    }

    public void Error(string code, string message)
    {
        if (Json is { } json) json.Error(code, message);
        else EmitLine(OutputStyle.Bad, Encoding.UTF8.GetBytes($"ERR {code}: {OneLine(message)}"));
    }

    /// <summary>Writes bytes unchanged, without a newline.</summary>
    public abstract void Raw(ReadOnlySpan<byte> bytes);

    /// <summary>Flushes all buffered output.</summary>
    /// <exception cref="OutputFailedException">The output can no longer be written.</exception>
    public abstract ValueTask FlushAsync();

    /// <summary>Flushes if enough output is buffered. Called between the rows of a long result.</summary>
    public abstract ValueTask FlushIfFullAsync();

    public abstract Task WithProgressAsync(string title, Func<IProgressSink, Task> work);

    /// <summary>Shows the steps of a long-running operation. On a terminal, each step replaces the one before on the
    /// same line. Otherwise each step is a line of its own, which is flushed at once.</summary>
    /// <param name="work">Does the work, and receives a callback that shows a step. Only one thread at a time may
    /// invoke the callback.</param>
    public abstract Task WithStepsAsync(string title, Func<Action<string>, Task> work);

    protected abstract void Emit(OutputStyle style, ReadOnlySpan<byte> text);

    private void EmitLine(OutputStyle style, ReadOnlySpan<byte> text)
    {
        if (Json is not null) throw new InvalidOperationException("The command prints text in spite of --json.");
        Emit(style, text);
        Emit(OutputStyle.Normal, "\n"u8);
    }

    private ReadOnlySpan<byte> EscapeValue(ReadOnlySpan<byte> value)
    {
        if (value.SequenceEqual("(nil)"u8)) return @"\x28nil)"u8; // A missing value prints as (nil).
        _escaped.ResetWrittenCount();
        ByteText.Append(_escaped, value);
        return _escaped.WrittenSpan;
    }

    /// <summary>Escapes control characters, so that a message stays one line whatever it quotes.</summary>
    protected static string OneLine(string message)
    {
        if (!message.Any(char.IsControl)) return message;
        var line = new StringBuilder(message.Length + 8);
        foreach (char character in message)
        {
            if (char.IsControl(character)) line.Append(ByteText.Escape(Encoding.UTF8.GetBytes([character])));
            else line.Append(character);
        }
        return line.ToString();
    }
}
