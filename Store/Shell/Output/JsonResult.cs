using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace Orleans.Raft.Shell;

/// <summary>
/// The result of a command with <c>--json</c>: one object on one line, to which the command adds properties. A long
/// result is passed on in parts, so it is never in memory as a whole.
/// </summary>
internal sealed class JsonResult : IDisposable
{
    private const int PartBytes = 16 * 1024;

    /// <summary>This encoder still escapes all control characters, so the text is safe on a terminal.</summary>
    private static readonly JsonWriterOptions s_options =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Stack<JsonValueKind> _open = [];
    private readonly Action<ReadOnlySpan<byte>> _emit;
    private readonly Utf8JsonWriter _writer;

    /// <param name="emit">Receives the text, in parts of whole characters.</param>
    public JsonResult(Action<ReadOnlySpan<byte>> emit) =>
        (_emit, _writer) = (emit, new Utf8JsonWriter(_buffer, s_options));

    /// <summary>The first property opens the document.</summary>
    private Utf8JsonWriter Writer
    {
        get
        {
            if (_open.Count > 0) return _writer;
            _writer.WriteStartObject();
            _open.Push(JsonValueKind.Object);
            return _writer;
        }
    }

    public JsonResult Text(string name, string? text)
    {
        Writer.WriteString(name, text);
        return this;
    }

    /// <summary>Adds UTF-8 as text. Other bytes are added in Base64, and their name ends in <c>Base64</c>.</summary>
    public JsonResult Bytes(string name, ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes)) Writer.WriteString(name, bytes);
        else Writer.WriteBase64String($"{name}Base64", bytes);
        return this;
    }

    /// <summary>Adds <c>found</c> and, if there is one, the <c>value</c>.</summary>
    public JsonResult Found(ReadOnlyMemory<byte>? value) =>
        value is { } found ? Flag("found", true).Bytes("value", found.Span) : Flag("found", false);

    public JsonResult Flag(string name, bool flag)
    {
        Writer.WriteBoolean(name, flag);
        return this;
    }

    public JsonResult Number(string name, long? number)
    {
        if (number is not { } known) return Null(name);
        Writer.WriteNumber(name, known);
        return this;
    }

    public JsonResult Number(string name, ulong number)
    {
        Writer.WriteNumber(name, number);
        return this;
    }

    /// <summary>Adds a number with up to three decimals; null if it is unknown or not finite.</summary>
    public JsonResult Fraction(string name, double? number)
    {
        if (number is not { } known || !double.IsFinite(known)) return Null(name);
        Writer.WriteNumber(name, Math.Round(known, 3));
        return this;
    }

    public JsonResult Time(string name, DateTimeOffset? time)
    {
        if (time is not { } known) return Null(name);
        Writer.WriteString(name, known.UtcDateTime);
        return this;
    }

    public JsonResult Null(string name)
    {
        Writer.WriteNull(name);
        return this;
    }

    /// <summary>Adds a value that is JSON itself, on one line and with its control characters escaped.</summary>
    /// <param name="json">Valid JSON in UTF-8.</param>
    public JsonResult Nested(string name, ReadOnlySpan<byte> json)
    {
        var line = new StringBuilder(json.Length);
        foreach (char character in Encoding.UTF8.GetString(json))
        {
            // Valid JSON has tabs and line ends only between tokens, and other control characters only in strings.
            if (!char.IsControl(character)) line.Append(character);
            else if (character is not ('\t' or '\r' or '\n')) line.Append($"\\u{(int)character:X4}");
        }
        Writer.WritePropertyName(name);
        _writer.WriteRawValue(line.ToString(), skipInputValidation: true);
        return this;
    }

    public JsonResult Texts(string name, IEnumerable<string> texts)
    {
        BeginList(name);
        foreach (string text in texts) Item(text);
        return End();
    }

    /// <summary>Adds a list with an object for each item.</summary>
    /// <param name="describe">Adds the properties of one item.</param>
    public JsonResult List<T>(string name, IEnumerable<T> items, Action<T> describe)
    {
        BeginList(name);
        foreach (T item in items)
        {
            BeginItem();
            describe(item);
            End();
        }
        return End();
    }

    public JsonResult BeginList(string name)
    {
        Writer.WriteStartArray(name);
        _open.Push(JsonValueKind.Array);
        return this;
    }

    public JsonResult BeginObject(string name)
    {
        Writer.WriteStartObject(name);
        _open.Push(JsonValueKind.Object);
        return this;
    }

    /// <summary>Begins an object in the open list.</summary>
    public JsonResult BeginItem()
    {
        _writer.WriteStartObject();
        _open.Push(JsonValueKind.Object);
        return this;
    }

    /// <summary>Adds a text to the open list.</summary>
    public void Item(string text)
    {
        _writer.WriteStringValue(text);
        EmitIfFull();
    }

    /// <summary>Ends the list or object that was begun last.</summary>
    public JsonResult End()
    {
        if (_open.Pop() == JsonValueKind.Array) _writer.WriteEndArray();
        else _writer.WriteEndObject();
        EmitIfFull();
        return this;
    }

    /// <summary>Adds <c>error</c> to the document, which stays valid however far the command came.</summary>
    public void Error(string code, string message)
    {
        while (_open.Count > 1) End();
        BeginObject("error").Text("code", code).Text("message", message).End();
    }

    /// <summary>Ends the document and its line, if it has a property. A further property begins the next one.</summary>
    public void EndDocument()
    {
        if (_open.Count == 0) return;
        while (_open.Count > 0) End();
        Emit();
        _emit("\n"u8);
        _writer.Reset();
    }

    public void Dispose() => _writer.Dispose();

    private void EmitIfFull()
    {
        if (_buffer.WrittenCount + _writer.BytesPending >= PartBytes) Emit();
    }

    private void Emit()
    {
        _writer.Flush();
        _emit(_buffer.WrittenSpan);
        _buffer.ResetWrittenCount();
    }
}
