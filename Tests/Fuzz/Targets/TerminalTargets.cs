using System.Text;
using System.Text.Json;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Fuzz;

/// <summary>Tab after any text, with names from the cluster that need quotes and escapes.</summary>
internal sealed class ShellCompletionTarget : FuzzTarget
{
    private static readonly byte[][] s_names =
    [
        .. new[] { "node-1", "node-2", "a b", "a\e[2J", "a\u009b", "a\u202e", "--x", "#", "'\"\\", "äa", "öa" }
            .Select(Encoding.UTF8.GetBytes),
        [0xff, 0],
    ];

    private readonly Completer _completer = new(_ => s_names);

    public override string Name => "shell-completion";

    public override bool GeneratesValid => false;

    public override byte[] Generate(FuzzRandom random)
    {
        byte[] line = FuzzLines.Line(random);
        return [.. line[..random.Below(line.Length + 1)],
            .. Encoding.UTF8.GetBytes(random.Of("", " ", " -", " --cf=", " a", " 'a ", " \"a\\x1b", " \\xc3"))];
    }

    public override Reading Read(byte[] input)
    {
        Completion completion = _completer.Complete(Encoding.UTF8.GetString(input));
        return new Reading(completion.Candidates.Count > 0, completion);
    }

    public override void Check(byte[] input, Reading reading)
    {
        var completion = (Completion)reading.Content!;
        if (completion.Candidates.Append(completion.Text ?? "").Any(text => text != ScreenText.Escape(text)))
            throw new FindingException("a completion has a control character");
        string kept = Encoding.UTF8.GetString(input)[..completion.Start];
        foreach (string text in completion.Candidates.Append(completion.Text).OfType<string>())
        {
            if (Count(kept + text) != Count(kept) + 1) throw new FindingException($"{text} is not one word");
        }

        static int Count(string line) => CommandWords.OfLine(Encoding.UTF8.GetBytes(line)).Count;
    }

    public override long AllocationBound(int inputLength) => 60_000 + (200L * inputLength);
}

/// <summary>Any command with <c>--json</c> prints only JSON objects, one in each line.</summary>
internal sealed class ShellJsonTarget : FuzzTarget
{
    private static readonly JsonDocumentOptions s_strict = new() { AllowDuplicateProperties = false };

    public override string Name => "shell-json";

    public override int Weight => 6;

    public override bool GeneratesValid => false;

    public override int LeastInputs => 1_000;

    public override byte[] Generate(FuzzRandom random) => FuzzLines.Line(random);

    public override Reading Read(byte[] input)
    {
        List<Word> words;
        try
        {
            words = CommandWords.OfLine(input);
        }
        catch (ShellException)
        {
            return Reading.Refused;
        }
        if (words.Count == 0 || !FuzzLines.IsHarmless(input)) return Reading.Refused;
        words.Insert(1, Lexer.FromArgument("--json"));
        var store = new FuzzStore();
        using var output = new MemoryStream();
        using var log = new StringWriter();
        var runner = new CommandRunner(
            new ShellContext(store, store, store, store, new ShellOptions { Log = log }, new PlainOutput(output)));
        runner.RunAsync(where: null, () => words, default).GetAwaiter().GetResult();
        return new Reading(!runner.AnyFailed, Encoding.UTF8.GetString(output.ToArray()));
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is not string output) return;
        bool hasError = false;
        foreach (string line in output.Split('\n').SkipLast(1))
        {
            if (line.Any(char.IsControl)) throw new FindingException($"a control character in {line}");
            hasError = JsonElement.Parse(line, s_strict).TryGetProperty("error", out JsonElement error);
            if (hasError && error.GetProperty("code").ValueEquals(ErrorText.Internal))
                throw new FindingException($"an unexpected error: {line}");
        }
        if (hasError == reading.IsAccepted) throw new FindingException($"the exit code does not fit {output}");
    }

    // The largest document is that of help.
    public override long AllocationBound(int inputLength) => 300_000 + (2_000L * inputLength);
}
