using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class RemindersCommand : ShellCommand
{
    private const int DefaultLimit = 1000;

    public override string Name => "reminders";

    public override string Usage => "reminders [TYPE [KEY]] [--limit N]";

    public override string Summary => "Lists the reminders that are due next, the earliest first.";

    public override string Details => $"""
        due= type= key= name= period= service=
        It reads all reminders, and prints the first N (default {DefaultLimit}).
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [new("limit", TakesValue: true)];

    public override (int Min, int Max) ArgumentCount => (0, 2);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count == 0 ? new Choices([], NameKind.ReminderType) : Choices.None;

    public override async Task ExecuteAsync(
        ShellContext context, CommandArguments arguments, CancellationToken cancellationToken)
    {
        long limit = arguments.Integer("limit", 1, 1_000_000, DefaultLimit), count = 0;
        if (arguments.Count == 2) await new StoredKeyCheck(context, arguments, typeAt: 0, cancellationToken).RunAsync(changes: false);
        DateTime now = context.Options.TimeProvider.GetUtcNow().UtcDateTime;
        // The latest of the kept lines leaves first.
        PriorityQueue<DueReminder, long> kept = new();
        await foreach (KeyValueEntry row in context.Store.ScanAsync(
            KeyRange.Prefix(ProviderKeys.Prefix("reminders")), default, cancellationToken))
        {
            var reminder = ReminderRow.Decode(row.Key, row.Value);
            if ((arguments.Count > 0 && !arguments[0].Equals(reminder.GrainType))
                || (arguments.Count > 1 && !arguments[1].Equals(reminder.GrainKey))) continue;
            DateTime due = reminder.DueAfter(now);
            kept.Enqueue(new DueReminder(due, reminder, ProviderKeys.Describe(row.Key).Split('/')[2]), -due.Ticks);
            if (++count > limit) kept.Dequeue();
        }
        if (count == 0 && arguments.Count > 0)
            await context.Options.Log.WriteLineAsync("Note: no reminder matches. Without arguments, reminders lists the types and keys.");
        IEnumerable<DueReminder> next =
            kept.UnorderedItems.Select(item => item.Element).OrderBy(one => one.Line, StringComparer.Ordinal);
        if (context.Output.Json is { } json)
        {
            json.List("reminders", next, one => one.Describe(json)).Number("total", count);
            return;
        }
        foreach (DueReminder one in next) context.Output.Line(one.Line);
        context.Output.Line(count > limit ? $"({limit} of {count} rows)" : $"({count} rows)");
    }

    private sealed record DueReminder(DateTime Due, ReminderRow Row, string Service)
    {
        public string Line => $"due={Due:s}Z type={Fields.Of(Row.GrainType)} key={Fields.Of(Row.GrainKey)} "
            + $"name={Fields.Of(Row.Name)} period={Row.Period:c} service={StateWords.Name(Service)}";

        public void Describe(JsonResult json) => json.Time("due", new DateTimeOffset(Due.Ticks, TimeSpan.Zero))
            .Bytes("type", Row.GrainType).Bytes("key", Row.GrainKey).Text("name", Row.Name)
            .Fraction("periodSeconds", Row.Period.TotalSeconds).Text("service", StateWords.TextOf(Service));
    }
}
