using System.Text;
using System.Text.Unicode;

namespace Orleans.Raft.Shell;

/// <summary>Passes on UTF-8 text and refuses everything else. A byte-order mark at the start is left out.</summary>
/// <param name="endsLinesWithCr">Whether lines end with CR. If so, each CR is converted to the LF that the line readers
/// expect.</param>
/// <param name="describe">Describes a byte that is not text. It receives the byte's value and its 1-based position in
/// the line.</param>
/// <param name="substitute">The character that a decoder has written for bytes that are not text. It is refused, like a
/// zero byte.</param>
internal sealed class TextStream(
    Stream inner, bool endsLinesWithCr, Func<byte, long, string> describe, char substitute = '\0') : ReadOnlyStream
{
    private const int ReadBytes = 64 * 1024;
    private const int LongestCharacter = 4;

    private readonly byte[] _buffer = new byte[ReadBytes + LongestCharacter];
    private int _start;
    private int _checked;
    private int _end; // At most one incomplete character follows the validated bytes.
    private long _lines;
    private long _lineBytes;
    private bool _isFirst = true;

    /// <exception cref="BadLineException">The next bytes are not text.</exception>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_start == _checked)
        {
            _buffer.AsSpan(_checked, _end - _checked).CopyTo(_buffer);
            _end -= _checked;
            _start = _checked = 0;
            int count = await inner.ReadAsync(_buffer.AsMemory(_end, ReadBytes), cancellationToken);
            _end += count;
            Check(isLast: count == 0);
            if (count == 0) return 0;
        }
        int taken = Math.Min(buffer.Length, _checked - _start);
        _buffer.AsMemory(_start, taken).CopyTo(buffer);
        _start += taken;
        return taken;
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing) inner.Dispose();
        base.Dispose(disposing);
    }

    private void Check(bool isLast)
    {
        Span<byte> read = _buffer.AsSpan(0, _end);
        Span<byte> text = isLast ? read : read[..^UnfinishedBytes(read)];
        if (endsLinesWithCr) text.Replace((byte)'\r', (byte)'\n');
        if (!Utf8.IsValid(text) || text.ContainsAny((byte)0, (byte)substitute)) Refuse(text);
        _lines += text.Count((byte)'\n');
        int lastLine = text.LastIndexOf((byte)'\n') + 1;
        _lineBytes = lastLine > 0 ? text.Length - lastLine : _lineBytes + text.Length;
        _checked = text.Length;
        if (_isFirst && text.StartsWith("\uFEFF"u8)) _start = 3;
        _isFirst &= text.IsEmpty;
    }

    private void Refuse(ReadOnlySpan<byte> text)
    {
        int at = 0;
        while (Rune.DecodeFromUtf8(text[at..], out Rune rune, out int length) == System.Buffers.OperationStatus.Done
            && rune.Value != 0 && rune.Value != substitute) at += length;
        int line = text[..at].LastIndexOf((byte)'\n') + 1;
        long place = line > 0 ? at - line : _lineBytes + at;
        throw new BadLineException(describe(text[at], place + 1), _lines + text[..at].Count((byte)'\n') + 1);
    }

    /// <summary>How many bytes at the end belong to a character whose other bytes have not been read yet.</summary>
    private static int UnfinishedBytes(ReadOnlySpan<byte> text)
    {
        for (int length = 1; length < LongestCharacter && length <= text.Length; length++)
        {
            byte first = text[^length];
            if ((first & 0xC0) == 0x80) continue; // A UTF-8 continuation byte.
            int whole = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : first >= 0xC0 ? 2 : 1;
            return whole > length ? length : 0;
        }
        return 0;
    }
}
