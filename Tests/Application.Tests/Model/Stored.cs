using System.Collections.Immutable;

namespace Orleans.Raft.Application.Tests;

/// <summary>Everything that the store holds for one account, apart from its events and its former versions.</summary>
/// <param name="Ledger">Null if the state does not exist.</param>
/// <param name="Reminders">Their names in order, separated by spaces.</param>
/// <param name="Entries">Those of the collection, as <see cref="Lines.Describe"/> gives them.</param>
internal sealed record Stored(
    Facts? Ledger, int Points, long Count, string? Last, long Stock, string Reminders, string Entries)
{
    public const int InitialStock = 12;

    public static readonly Stored Initial = new(null, 0, 0, null, InitialStock, "", "");

    public int Balance => Ledger?.Balance ?? 0;

    /// <summary>What a script must answer if it runs now, and what the store must hold afterwards.</summary>
    public (Outcome Outcome, Stored After) Run(Script script)
    {
        Facts before = Ledger ?? Facts.Initial;
        var changed = new Facts((script.Balance ?? before.Balance) + script.Amount,
            script.TextLength ?? before.TextLength, script.Tag ?? before.Tag, script.Email ?? before.Email,
            script.Life ?? before.Life);
        if (FindRefusal(script, changed) is { } refusal) return (new Outcome(refusal), this);

        bool isWritten = script.Writes || script.StagesEvent || changed != before;
        var after = new Stored(
            Ledger: script.Clears ? null : isWritten ? changed : Ledger,
            Points + script.Points,
            Count: script.StagesKeys ? Count + 1 : Count,
            Last: script.StagesKeys ? script.Id : Last,
            Stock - script.Tickets - (script.TriedTickets <= Stock ? script.TriedTickets : 0),
            RemindersAfter(script),
            EntriesAfter(script));
        return (new Outcome(Ending.Replied, new Reply(after.Balance, after.Points, after.Entries)), after);
    }

    private Ending? FindRefusal(Script script, Facts changed)
    {
        if (changed.Balance < 0) return Ending.NotEnough;
        if (script.Tickets > Stock) return Ending.SoldOut;
        // A script's own id is a free address. Any other address is one that another account holds.
        return script.Email is not null && script.Email != script.Id ? Ending.EmailTaken : null;
    }

    private string EntriesAfter(Script script)
    {
        SortedDictionary<int, int> model = [];
        Lines.Follow(
            $"{Entries} {script.Edits}", (key, value) => model[key] = value, key => model.Remove(key), model.Clear);
        return Lines.Describe(model);
    }

    private string RemindersAfter(Script script)
    {
        if (script.Reminder is not { } name) return Reminders;
        var names = ImmutableSortedSet.Create(Reminders.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return string.Join(' ', script.RemovesReminder ? names.Remove(name) : names.Add(name));
    }
}
