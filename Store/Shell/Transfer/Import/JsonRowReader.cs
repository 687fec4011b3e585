using System.Text;
using System.Text.Json;

namespace Orleans.Raft.Shell;

/// <summary>
/// Reads rows that are JSON objects: in an array, one after the other, or in the <c>rows</c> of a scan's result. Line
/// breaks do not matter.
/// </summary>
internal sealed class JsonRowReader(TextReader text) : IRowReader
{
    private const int FirstBufferBytes = 64 * 1024;
    private const int MaxBytesPerCharacter = 3;

    private static readonly NdjsonFormat s_objects = new();

    private readonly Encoder _encoder = Encoding.UTF8.GetEncoder();
    private byte[] _buffer = new byte[FirstBufferBytes];
    private char[] _characters = [];
    private int _start;
    private int _end;
    private bool _ended;
    private bool _isInScan;
    private JsonReaderState _state = new(new JsonReaderOptions { AllowMultipleValues = true });

    public long LineNumber { get; private set; } = 1;

    public async ValueTask<TransferRow?> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            if (TryRead(out TransferRow? row)) return row;
            if (_ended) return null;
            await FillAsync(cancellationToken);
        }
    }

    public void Dispose() => text.Dispose();

    /// <returns>False if more text must be read first, or if there is no more.</returns>
    private bool TryRead(out TransferRow? row)
    {
        row = null;
        try
        {
            var reader = new Utf8JsonReader(_buffer.AsSpan(_start, _end - _start), _ended, _state);
            while (reader.Read())
            {
                if (_isInScan && reader.CurrentDepth < 2)
                {
                    if (!TryPassScanMember(ref reader)) return false;
                }
                else if (BeginsScan(reader)) _isInScan = true;
                else if (reader.TokenType == JsonTokenType.StartObject)
                {
                    int begin = (int)reader.TokenStartIndex;
                    if (!reader.TrySkip()) return false;
                    ReadOnlySpan<byte> value = _buffer.AsSpan(_start + begin, (int)reader.BytesConsumed - begin);
                    Take(ref reader);
                    row = s_objects.Parse(value);
                    return true;
                }
                else if (reader.TokenType is not (JsonTokenType.StartArray or JsonTokenType.EndArray)
                    || reader.CurrentDepth > 0)
                    throw Refuse(reader, "not a JSON object; write an array of objects, or a sequence of objects");
                Take(ref reader);
                reader = new Utf8JsonReader(_buffer.AsSpan(_start, _end - _start), _ended, _state);
            }
            return false;
        }
        catch (JsonException exception)
        {
            throw new BadLineException($"not JSON, at byte {exception.BytePositionInLine + 1}",
                exception.LineNumber + 1);
        }
    }

    private static bool BeginsScan(Utf8JsonReader reader) =>
        reader is { TokenType: JsonTokenType.StartObject, CurrentDepth: 0 } && reader.Read()
        && (reader.ValueSpan.SequenceEqual("rows"u8) || reader.ValueSpan.SequenceEqual("stamp"u8));

    /// <summary>Passes what stands around a scan's rows.</summary>
    /// <returns>False if more text must be read first.</returns>
    private bool TryPassScanMember(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.EndObject) _isInScan = false;
        if (reader.TokenType != JsonTokenType.PropertyName) return true;
        string name = ByteText.Escape(reader.ValueSpan);
        if (name is "stamp" or "next") return reader.TrySkip();
        if (name == "error") throw Refuse(reader, "the scan that wrote this file has failed, so rows may be missing");
        if (name != "rows") throw Refuse(reader, $"unknown name '{name}' beside 'rows'");
        if (!reader.Read()) return false;
        return reader.TokenType == JsonTokenType.StartArray ? true : throw Refuse(reader, "'rows' is not an array");
    }

    private BadLineException Refuse(in Utf8JsonReader reader, string problem) =>
        new(problem, LineNumber + _buffer.AsSpan(_start, (int)reader.TokenStartIndex).Count((byte)'\n'));

    private void Take(ref Utf8JsonReader reader)
    {
        int length = (int)reader.BytesConsumed;
        LineNumber += _buffer.AsSpan(_start, length).Count((byte)'\n');
        _start += length;
        _state = reader.CurrentState;
    }

    private async ValueTask FillAsync(CancellationToken cancellationToken)
    {
        _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
        _end -= _start;
        _start = 0;
        if (_end >= TransferFormats.LineMaxBytes)
            throw new BadLineException($"an object is longer than {TransferFormats.LineMaxBytes} bytes");
        if (_end > _buffer.Length / 2) Array.Resize(ref _buffer, 2 * _buffer.Length);
        // The encoder may still hold the first half of a surrogate pair.
        Array.Resize(ref _characters, (_buffer.Length / 2 / MaxBytesPerCharacter) - 1);
        int count = await text.ReadBlockAsync(_characters, cancellationToken);
        _ended = count == 0;
        _end += _encoder.GetBytes(_characters.AsSpan(0, count), _buffer.AsSpan(_end), flush: _ended);
    }
}
