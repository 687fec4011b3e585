using System.Text;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Fuzz;

/// <summary>Generates shell input lines like those that people and scripts write.</summary>
internal static class FuzzLines
{
    private static readonly string[] s_names =
    [
        .. CommandTable.All.Select(command => command.Name),
        .. CommandTable.All.SelectMany(command => command.Verbs.Select(verb => $"{command.Name} {verb}")),
    ];

    /// <summary>False for commands that use files or take long. Those are only parsed.</summary>
    public static bool IsHarmless(ReadOnlySpan<byte> line)
    {
        try
        {
            List<Word> words = CommandWords.OfLine(line);
            return words.Count == 0
                || !(words[0].Equals("import"u8) || words[0].Equals("export"u8) || words[0].Equals("bench"u8)
                    || words[0].Equals("backup"u8) || words[0].Equals("restore"u8) || words[0].Equals("wait"u8)
                    || words[0].Equals("backups"u8) || words.Any(word => word.Bytes.Span.StartsWith("--file"u8))
                    || words.Any(word => word.Bytes.Span.StartsWith("--count"u8)));
        }
        catch (ShellException)
        {
            return true;
        }
    }

    public static byte[] Line(FuzzRandom random)
    {
        if (random.OneIn(10)) return Clauses(random);
        var line = new MemoryStream();
        line.Write(Encoding.UTF8.GetBytes(random.OneIn(12) ? random.Text(6) : random.Of<string>(s_names)));
        for (int left = random.Below(5); left > 0; left--)
        {
            line.Write(random.OneIn(20) ? "\t "u8 : " "u8);
            line.Write(Word(random));
        }
        return line.ToArray();
    }

    /// <summary>A batch or transaction, most of whose verbs have the words that they need.</summary>
    private static byte[] Clauses(FuzzRandom random)
    {
        var line = new MemoryStream();
        line.Write(random.OneIn(4) ? "batch"u8 : "txn"u8);
        for (int left = random.Below(6); left > 0; left--)
        {
            string verb = random.Of("if", "if-version", "put", "put", "del");
            line.Write(Encoding.UTF8.GetBytes($" {verb} "));
            line.Write(Word(random));
            if (verb == "del" || random.OneIn(20)) continue;
            line.Write(" "u8);
            line.Write(verb == "if-version" ? Encoding.UTF8.GetBytes($"{random.Number()}") : Word(random));
        }
        return line.ToArray();
    }

    public static byte[] Word(FuzzRandom random) => random.Below(9) switch
    {
        0 => Encoding.UTF8.GetBytes(random.Of("--cf", "--cf=lock", "--limit", "--limit=", "--reverse", "--raw", "--",
            "--consistency=stale", "--format=tsv", "--clients", "--from", "--from=3", "--with", "--with=g2", "--undo",
            "--nothing", "--limit=-1", "(nil)", "put", "del", "if", "if-version", "--if-version", "--if-version=0",
            "--ttl=0.5", "--ttl", "--prefix", "--prefix=", "--range", "--keys-only", "--json", "--help")),
        1 => Encoding.UTF8.GetBytes(random.Of("default", "write", "stale", "node-1", "node-9", "5", "NaN", "1e999",
            "g1", "g2", "g0", "g01", "G1", "4097", "99999999999999999999", "-0", "")),
        2 => [(byte)'\'', .. random.Bytes(6), (byte)'\''],
        3 => Encoding.UTF8.GetBytes($"\"{random.Of("a b", "\\x00\\xff", "\\\"", "\\n\\t", "\\q", "\\x1")}\""),
        4 => Quoted(random.Bytes(8)),
        5 => [.. Word(random), .. Word(random)],
        6 => random.Bytes(5),
        _ => Encoding.UTF8.GetBytes(random.Text(8)),
    };

    /// <summary>Quotes any bytes as one word that the shell parses back to the same bytes.</summary>
    public static byte[] Quoted(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetBytes($"\"{ByteText.Escape(bytes).Replace("\"", "\\\"", StringComparison.Ordinal)}\"");
}

/// <summary>Fuzzes how the shell parses the quotes, escapes and options of one line.</summary>
internal sealed class ShellWordsTarget : FuzzTarget
{
    public override string Name => "shell-words";

    public override int Weight => 20;

    public override bool GeneratesValid => false;

    public override byte[] Generate(FuzzRandom random) => FuzzLines.Line(random);

    public override Reading Read(byte[] input)
    {
        try
        {
            List<Word> words = CommandWords.OfLine(input);
            if (words.Count > 0)
            {
                ShellCommand command = CommandTable.Find(words[0]);
                CommandArguments arguments = CommandArguments.Parse(command, words);
                ReadOptions(arguments);
            }
            return new Reading(true, words);
        }
        catch (ShellException)
        {
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is not List<Word> words) return;
        var line = new MemoryStream();
        foreach (Word word in words)
        {
            line.Write(FuzzLines.Quoted(word.Bytes.Span));
            line.WriteByte((byte)' ');
        }
        List<Word> again = Lexer.Split(line.ToArray());
        if (again.Count != words.Count) throw new FindingException($"{words.Count} words became {again.Count}");
        for (int i = 0; i < words.Count; i++) RequireSame(words[i].Bytes.Span, again[i].Bytes.Span);
    }

    /// <remarks>A path of one backslash is read both ways, and so costs the most for its length.</remarks>
    public override long AllocationBound(int inputLength) => 12_000 + (400L * inputLength);

    private static void ReadOptions(CommandArguments arguments)
    {
        _ = arguments.Family;
        _ = arguments.Consistency;
        arguments.Integer("limit", 1, int.MaxValue, 0);
        arguments.Integer("clients", 1, 4096, 64);
        arguments.Seconds("seconds", 0.1, 86_400, 10);
        TransferFormats.Choose("x", arguments.Option("format"));
    }
}

/// <summary>Whole sessions, line by line: every command answers with OK, rows or an expected kind of error.</summary>
internal sealed class ShellLinesTarget : FuzzTarget
{
    public override string Name => "shell-lines";

    public override int Weight => 6;

    public override bool GeneratesValid => false;

    public override byte[] Generate(FuzzRandom random)
    {
        var lines = new MemoryStream();
        for (int left = 1 + random.Below(4); left > 0; left--)
        {
            lines.Write(FuzzLines.Line(random));
            lines.Write(random.OneIn(10) ? "\r\n"u8 : "\n"u8);
        }
        return lines.ToArray();
    }

    public override Reading Read(byte[] input)
    {
        byte[] harmless = Harmless(input);
        var store = new FuzzStore();
        using var output = new MemoryStream();
        using var log = new StringWriter();
        var session = new ShellSession(store, store, store, store,
            new ShellOptions { Log = log, LineMaxBytes = 1024 });
        int code = session.RunAsync(new MemoryStream(harmless), output).GetAwaiter().GetResult();
        // A note explains an empty result, and is one line. `status` writes the formats to the log too.
        string unforeseen = string.Join('\n', log.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => !line.StartsWith("Note: ", StringComparison.Ordinal) && line != FuzzStore.Formats));
        if (unforeseen.Length > 0) throw new FindingException($"an unexpected error: {unforeseen}");
        // With 3, a condition did not hold, which is a result and no error.
        return new Reading(code is 0 or 3, output.ToArray());
    }

    public override void Check(byte[] input, Reading reading)
    {
        ReadOnlySpan<byte> output = (byte[])reading.Content!;
        bool failed = output.IndexOf("ERR "u8) >= 0 || output.IndexOf("\"error\":{"u8) >= 0;
        if (!reading.IsAccepted && !failed) throw new FindingException("the exit code is 1, but no error was printed");
    }

    // A session has buffers of 64 KiB; a line of five bytes, help, allocates about 50 KiB.
    public override long AllocationBound(int inputLength) => 300_000 + (14_000L * inputLength);

    private static byte[] Harmless(byte[] input)
    {
        var kept = new MemoryStream();
        foreach (byte[] line in SplitLines(input))
        {
            // The byte order mark of a file does not count.
            ReadOnlySpan<byte> counted = line.AsSpan().StartsWith("\uFEFF"u8) ? line.AsSpan(3) : line;
            if (!FuzzLines.IsHarmless(counted)) continue;
            kept.Write(counted);
            kept.WriteByte((byte)'\n');
        }
        return kept.ToArray();
    }

    private static IEnumerable<byte[]> SplitLines(byte[] input)
    {
        int start = 0;
        for (int at = 0; at <= input.Length; at++)
        {
            if (at < input.Length && input[at] != '\n') continue;
            yield return input[start..at];
            start = at + 1;
        }
    }
}

/// <summary>Lines of a stream, of any length and with any line endings.</summary>
internal sealed class LineReaderTarget : FuzzTarget
{
    private const int LineMaxBytes = 64;

    public override string Name => "line-reader";

    public override byte[] Generate(FuzzRandom random)
    {
        var lines = new MemoryStream();
        if (random.OneIn(4)) lines.Write("\uFEFF"u8);
        for (int left = random.Below(6); left > 0; left--)
        {
            lines.Write(random.Bytes(random.OneIn(4) ? 200 : 20));
            lines.Write(random.Of("\n", "\r\n", "\n\n", "") is { } end ? Encoding.UTF8.GetBytes(end) : []);
        }
        return lines.ToArray();
    }

    public override Reading Read(byte[] input)
    {
        var reader = new LineReader(new Trickle(input), LineMaxBytes);
        var lines = new List<byte[]?>();
        while (true)
        {
            LineRead line = reader.ReadAsync(default).AsTask().GetAwaiter().GetResult();
            if (line.Kind == LineKind.End) break;
            lines.Add(line.Kind == LineKind.TooLong ? null : line.Bytes.ToArray());
            if (lines.Count > input.Length + 1) throw new FindingException("there are more lines than bytes");
        }
        return new Reading(true, lines);
    }

    public override void Check(byte[] input, Reading reading)
    {
        var lines = (List<byte[]?>)reading.Content!;
        List<byte[]?> expected = Expected(input);
        if (lines.Count != expected.Count)
            throw new FindingException($"{lines.Count} lines instead of {expected.Count}");
        for (int i = 0; i < lines.Count; i++)
        {
            if (lines[i] is null != expected[i] is null)
                throw new FindingException($"the length limit was applied wrongly to line {i + 1}");
            RequireSame(lines[i], expected[i]);
        }
    }

    // Every read from the stream allocates a task.
    public override long AllocationBound(int inputLength) => 8_000 + (600L * inputLength);

    private static List<byte[]?> Expected(byte[] input)
    {
        var lines = new List<byte[]?>();
        ReadOnlySpan<byte> rest = input;
        while (!rest.IsEmpty)
        {
            int end = rest.IndexOf((byte)'\n');
            ReadOnlySpan<byte> line = end < 0 ? rest : rest[..end];
            rest = end < 0 ? default : rest[(end + 1)..];
            bool fits = line.Length <= LineMaxBytes;
            if (lines.Count == 0 && line.StartsWith("\uFEFF"u8)) line = line[3..];
            lines.Add(fits ? line.ToArray() : null);
        }
        return lines;
    }

    /// <summary>A stream that returns only a few bytes per read.</summary>
    private sealed class Trickle(byte[] bytes) : MemoryStream(bytes)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(buffer.Length, 7)], cancellationToken);
    }
}
