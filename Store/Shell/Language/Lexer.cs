using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>
/// Splits a line into words. Blanks separate words. Text in <c>'...'</c> is literal. Text in <c>"..."</c> and text
/// without quotes can hold the escapes of <see cref="ByteText"/>. Pieces without a blank between them form one word.
/// In a path, <see cref="PathText"/> decides what a backslash means. A JSON object or array is one word, as typed.
/// </summary>
internal ref struct Lexer
{
    private readonly ReadOnlySpan<byte> _line;
    private readonly byte[] _bytes; // The unescaped words, concatenated. Unescaping never makes a word longer.
    private int _at;
    private int _used;
    private bool _keepsEscapes;
    private ShellException? _badEscape;

    private Lexer(ReadOnlySpan<byte> line)
    {
        _line = line;
        _bytes = new byte[line.Length];
    }

    /// <summary>The words of a line; none if it is blank or a comment.</summary>
    /// <exception cref="ShellException">
    /// Code <c>Syntax</c>: an unclosed quote, a bad escape, or JSON that would lose its quotes.
    /// </exception>
    public static List<Word> Split(ReadOnlySpan<byte> line, PathRule? isPath = null)
    {
        if (line.EndsWith("\r"u8)) line = line[..^1];
        var lexer = new Lexer(line);
        var words = new List<Word>();
        while (lexer.SkipBlanks())
        {
            if (words.Count == 0 && line[lexer._at] == '#') break;
            words.Add(lexer.ReadWordOrPath(words, isPath));
        }
        return words;
    }

    /// <summary>Converts a program argument to a word. Escapes are interpreted; quotes and blanks are ordinary
    /// characters.</summary>
    /// <exception cref="ShellException">Code <c>Syntax</c>: a bad escape.</exception>
    public static Word FromArgument(string argument)
    {
        byte[] text = Encoding.UTF8.GetBytes(argument);
        byte[] bytes = new byte[text.Length];
        if (!ByteText.TryUnescape(text, bytes, out int length, out int errorOffset, out string? problem))
        {
            throw new ShellException("Syntax", $"argument '{argument}': {problem}", ColumnOf(text, errorOffset));
        }
        return new Word(bytes.AsMemory(0, length), !text.AsSpan().Contains((byte)'\\'), Column: 1);
    }

    /// <summary>Like <see cref="FromArgument"/>; null unless the argument is a path with a backslash.</summary>
    public static Word? FromPathArgument(string argument, IReadOnlyList<Word> before, PathRule isPath)
    {
        byte[] text = Encoding.UTF8.GetBytes(argument);
        if (FindPath(text, before, isPath) is not { } start) return null;
        byte[] bytes = new byte[text.Length];
        bool isValid = ByteText.TryUnescape(text, bytes, out int length, out _, out _);
        return PathWord(text, isValid ? bytes[..length] : null, start, column: 1);
    }

    /// <summary>Where a path with a backslash begins in a word: at 0, or after <c>--name=</c>. Null if there is none.</summary>
    private static int? FindPath(ReadOnlySpan<byte> typed, IReadOnlyList<Word> before, PathRule? isPath)
    {
        if (isPath is null || !typed.Contains((byte)'\\')) return null;
        int equals = typed.StartsWith("--"u8) ? typed.IndexOf((byte)'=') : -1;
        return isPath(before, equals < 0 ? null : Encoding.UTF8.GetString(typed[2..equals])) ? equals + 1 : null;
    }

    private static Word PathWord(byte[] typed, byte[]? unescaped, int start, int column) => new(
        (byte[])[.. typed[..start], .. PathText.Choose(typed[start..], unescaped?[start..], OperatingSystem.IsWindows())],
        IsPlain: start > 0, column);

    private static bool IsBlank(byte value) => value is (byte)' ' or (byte)'\t';

    private static int ColumnOf(ReadOnlySpan<byte> text, int offset)
    {
        int column = 1;
        foreach (byte value in text[..offset])
        {
            bool continuesCharacter = (value & 0xC0) == 0x80;
            if (!continuesCharacter) column++;
        }
        return column;
    }

    private bool SkipBlanks()
    {
        while (_at < _line.Length && IsBlank(_line[_at])) _at++;
        return _at < _line.Length;
    }

    private Word ReadWordOrPath(List<Word> before, PathRule? isPath)
    {
        if (JsonWords.Measure(_line[_at..]) is { } length) return ReadLiteral(length);
        (int begin, _badEscape) = (_at, null);
        Word word = ReadWord();
        if (FindPath(_line[begin.._at], before, isPath) is not { } start) return _badEscape is null ? word : throw _badEscape;
        Word typed = new Lexer(_line[begin.._at]) { _keepsEscapes = true }.ReadWord();
        return PathWord(typed.Bytes.ToArray(), _badEscape is null ? word.Bytes.ToArray() : null, start, word.Column);
    }

    private Word ReadLiteral(int length)
    {
        var word = new Word(_bytes.AsMemory(_used, length), IsPlain: false, ColumnOf(_line, _at));
        _line.Slice(_at, length).CopyTo(_bytes.AsSpan(_used));
        (_at, _used) = (_at + length, _used + length);
        return word;
    }

    private Word ReadWord()
    {
        int begin = _used;
        // A word that begins with a single quote is quoted on purpose, as in '{"name":"O'\''Brien"}'.
        bool mayBeJson = _line[_at] != '\'';
        int column = ColumnOf(_line, _at);
        bool plain = true;
        while (_at < _line.Length && !IsBlank(_line[_at]))
        {
            byte value = _line[_at];
            if (value is (byte)'\'' or (byte)'"' or (byte)'\\') plain = false;
            if (value is not ((byte)'\'' or (byte)'"'))
            {
                ReadCharacter(escapes: true);
                continue;
            }
            if (mayBeJson && JsonWords.IsOpen(_bytes.AsSpan(begin.._used)))
                throw new ShellException("Syntax", JsonWords.Advice, ColumnOf(_line, _at));
            // Only the first quote inside a word is checked, so that a long word is not searched again and again.
            mayBeJson &= _used == begin;
            ReadQuoted(value);
        }
        return new Word(_bytes.AsMemory(begin, _used - begin), plain, column);
    }

    private void ReadQuoted(byte quote)
    {
        int open = _at++;
        while (_at < _line.Length && _line[_at] != quote) ReadCharacter(escapes: quote == '"');
        if (_at == _line.Length)
        {
            throw new ShellException(
                "Syntax", $"a quote is opened and not closed; close it with {(char)quote}", ColumnOf(_line, open));
        }
        _at++;
    }

    private void ReadCharacter(bool escapes)
    {
        if (!escapes || _line[_at] != '\\')
        {
            _bytes[_used++] = _line[_at++];
            return;
        }
        int length = ByteText.ReadEscape(_line[_at..], out _bytes[_used], out string? problem);
        if (length == 0) _badEscape ??= new ShellException("Syntax", problem!, ColumnOf(_line, _at));
        if (length > 0 && !_keepsEscapes) (_at, _used) = (_at + length, _used + 1);
        else for (int left = Math.Max(1, length); left > 0; left--) _bytes[_used++] = _line[_at++];
    }
}
