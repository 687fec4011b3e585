using System.Globalization;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

internal sealed class TransactionCommand : ShellCommand
{
    private static readonly string[] s_verbs = [Clause.If, Clause.IfVersion, Clause.IfUnchanged, Clause.Increment, Clause.Put, Clause.Delete];

    public override string Name => "txn";

    public override string Usage => "txn [if K VALUE] [if-version K N] [if-unchanged STAMP] ... [put K V] [incr K N] [del K] ... [--cf CF]";

    public override string Summary =>
        "Applies all writes if all conditions hold: OK, or MISMATCH and the key of the first that does not.";

    public override string Details => """
        if: the key has this value; a bare (nil) as VALUE: the key is missing. Quoted, '(nil)' is data.
        if-version: the key has the version that stat prints; 0: the key is missing.
        if-unchanged: no key was added, changed or removed in the range for which scan --stamp printed STAMP.
        After OK, the new value of each incr follows in a line.
        All conditions are checked before the first write, so they can be about keys that the transaction writes.
        Without writes, it only checks.
        """;

    public override IReadOnlyList<OptionSpec> Options { get; } = [OptionSpec.Family, OptionSpec.AllowReserved];

    public override IReadOnlyList<string> Verbs => s_verbs;

    public override (int Min, int Max) ArgumentCount => (2, int.MaxValue);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        Clause.BeginsAfter(arguments) ? new Choices(s_verbs) : Choices.None;

    public override async Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        ColumnFamily family = arguments.Family;
        StoreTransaction transaction = context.Store.Transaction();
        foreach (Clause clause in Clause.ReadAll(arguments, s_verbs, "txn if A 1 put A 2 del B"))
        {
            if (clause.Verb == Clause.IfUnchanged) await transaction.RequireUnchangedAsync(clause.Key.ToText("the stamp"), cancellationToken);
            else Add(transaction, clause, family, arguments);
        }
        await context.CommitAsync(transaction, conflict => ByteText.Escape(conflict.Key.Span), cancellationToken);
    }

    private static void Add(StoreTransaction transaction, in Clause clause, ColumnFamily family,
        CommandArguments arguments)
    {
        ReadOnlyMemory<byte> key =
            clause.Verb is Clause.If or Clause.IfVersion ? clause.Key.Bytes : arguments.KeyToChange(clause.Key);
        switch (clause.Verb)
        {
            case Clause.If when clause.Value.IsNil: transaction.RequireAbsent(key, family); break;
            case Clause.If: transaction.RequireValue(key, clause.Value.Bytes, family); break;
            case Clause.IfVersion: transaction.RequireVersion(key, Version(clause.Value), family); break;
            case Clause.Put: transaction.Put(key, clause.Value.Bytes, family: family); break;
            case Clause.Increment: transaction.Increment(key, IncrementCommand.Amount(clause.Value), family); break;
            default: transaction.Delete(key, family); break;
        }
    }

    private static long Version(Word word) =>
        long.TryParse(word.Bytes.Span, NumberStyles.None, CultureInfo.InvariantCulture, out long version)
            ? version
            : throw new ShellException("BadArgument",
                $"{word.Quoted} is not a version; write the number that stat prints, or 0 for a missing key");
}
