using System.Buffers;
using System.Text;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Fuzz;

/// <summary>A whole import file, in a format in which a row need not be one line.</summary>
internal abstract class RowFileTarget : FuzzTarget
{
    public override bool GeneratesValid => false; // Some rows are not well formed.

    public override Reading Read(byte[] input)
    {
        try
        {
            return new Reading(true, RowsOf(input));
        }
        catch (BadLineException refused) when (refused.Message.Length > 0)
        {
            return Reading.Refused;
        }
    }

    /// <summary>The rows must stay the same when they are written in the plainest form and read again.</summary>
    public override void Check(byte[] input, Reading reading)
    {
        if (reading.Content is not List<TransferRow> { Count: > 0 } rows) return;
        List<TransferRow> again = RowsOf(Write(rows));
        if (again.Count != rows.Count) throw new FindingException($"{rows.Count} rows became {again.Count}");
        foreach ((TransferRow first, TransferRow second) in rows.Zip(again))
        {
            RequireSame(first.Key.Span, second.Key.Span);
            RequireSame(first.Value.Span, second.Value.Span);
            if (first.Family != second.Family) throw new FindingException($"{first.Family} became {second.Family}");
        }
    }

    // Allows for the readers' buffers, and a string for each column and message.
    public override long AllocationBound(int inputLength) => 600_000 + (400L * inputLength);

    protected abstract IRowReader Open(TextReader text, string head);

    protected abstract byte[] Write(List<TransferRow> rows);

    private List<TransferRow> RowsOf(byte[] input)
    {
        string text = Encoding.UTF8.GetString(input);
        using IRowReader reader = Open(new StringReader(text), text);
        var rows = new List<TransferRow>();
        // The text is in memory, so this never blocks.
        while (reader.ReadAsync(default).AsTask().GetAwaiter().GetResult() is { } row) rows.Add(row);
        return rows;
    }
}

/// <summary>CSV files, as spreadsheets write them.</summary>
internal sealed class CsvFileTarget : RowFileTarget
{
    public override string Name => "import-csv";

    public override byte[] Generate(FuzzRandom random)
    {
        var file = new StringBuilder(random.Of("key,value\n", "Value,\"key\"\r\n", "key,value,cf\r", "cf,key,value,,\n",
            "A \"title\n,\nkey,value\n", "sep=,\nkey,value\n"));
        for (int left = random.Below(5); left > 0; left--)
        {
            file.AppendJoin(',', Enumerable.Range(0, random.Of(2, 2, 3)).Select(_ => random.Of("a", "", "lock", "\"b,c\"",
                "\"d\n\"\"e\"\"\"", random.Text(6)))).Append(random.Of("\n", "\r\n", "\n\n", ",\n"));
        }
        return Encoding.UTF8.GetBytes(file.ToString());
    }

    protected override IRowReader Open(TextReader text, string head) => new CsvRowReader(text, CsvHeader.Find(head));

    protected override byte[] Write(List<TransferRow> rows) => Encoding.UTF8.GetBytes("key,value,cf\n"
        + string.Concat(rows.Select(row => $"{Quoted(row.Key)},{Quoted(row.Value)},{Families.Name(row.Family)}\n")));

    private static string Quoted(ReadOnlyMemory<byte> text) =>
        $"\"{Encoding.UTF8.GetString(text.Span).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
}

/// <summary>JSON in any layout.</summary>
internal sealed class JsonFileTarget : RowFileTarget
{
    public override string Name => "import-json";

    public override byte[] Generate(FuzzRandom random)
    {
        var file = new StringBuilder(random.Of("[", "[\n", " [ ", "{\"stamp\":\"s\",\"rows\":["));
        for (int left = random.Below(4); left > 0; left--)
        {
            file.Append(random.Of("{\"key\":\"a\",\"value\":\"b\"}", "{ \"value\" : \"\\u00e4\\n\",\n \"key_b64\":\"/w==\" }",
                "{\"key\":\"\",\"value\":\"[{\",\"cf\":\"lock\"}", "{\"key\":\"a\",\"x\":[]}", "1"))
                .Append(left > 1 ? random.Of(",", " ,\n") : "");
        }
        return Encoding.UTF8.GetBytes(file.Append(random.Of("]", "]\n", "]\r\n ", "]}", "")).ToString());
    }

    protected override IRowReader Open(TextReader text, string head) => new JsonRowReader(text);

    protected override byte[] Write(List<TransferRow> rows)
    {
        var format = new NdjsonFormat();
        var file = new ArrayBufferWriter<byte>();
        foreach (TransferRow row in rows) format.Append(file, row);
        return file.WrittenSpan.ToArray();
    }
}
