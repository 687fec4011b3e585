using Orleans.Raft.Extensions;

namespace Orleans.Raft.Application.Tests;

/// <summary>Draws the scripts of one account.</summary>
internal sealed class ScriptDrawer(Switches switches, Account account, string prefix)
{
    private const int MaxRowBytes = 1 << 20;

    private int _scripts;

    private Random Random => switches.Random;

    public Script Empty() => new($"{account.Key}-{++_scripts}");

    /// <summary>Any script that the manual allows. It asks for at most one refusal.</summary>
    public Script Any(Feature way)
    {
        bool isPlain = way == Feature.PlainCalls;
        if (!isPlain && Random.Next(6) == 0) return Unchanged();
        if (switches.Draw(Feature.Clears, 0.12)) return WithStaged(Empty() with { Clears = true });
        Script script = Deposit(way);
        if (!isPlain && switches.Draw(Feature.InnerCalls)) script = script with { CallsTally = true };
        if (switches.Draw(Feature.Exceptions, 0.2)) return script with { Amount = -account.Stored.Balance - 1 };
        if (switches.Draw(Feature.UniqueIndex, 0.15)) return script with { Email = Names.TakenEmailOf(prefix) };
        if (switches.Draw(Feature.TriedBounds, 0.4))
            return script with { TriedTickets = Random.Next(1, Stored.InitialStock) };
        return switches.Draw(Feature.Bounds)
            ? script with { Tickets = Random.Next(1, Stored.InitialStock / 2) }
            : script;
    }

    /// <summary>
    /// An ordinary method may refuse a call for a state that is out of date, so it only gets deposits.
    /// </summary>
    public Script ForOutdated(Feature way)
    {
        if (way == Feature.PlainCalls) return Deposit(way);
        return Random.Next(3) == 0 ? Unchanged() : Any(way);
    }

    /// <summary>A script that changes the balance, and that nothing refuses.</summary>
    public Script Deposit(Feature way)
    {
        Script script = Empty();
        return WithStaged(script with
        {
            Amount = Random.Next(1, 10),
            Writes = Random.Next(2) == 0 || way == Feature.PlainCalls,
            TextLength = DrawTextLength(),
            Points = switches.Draw(Feature.SecondState) ? Random.Next(1, 10) : 0,
            Tag = switches.Draw(Feature.Index) ? $"{prefix}{Random.Next(3)}" : null,
            Email = switches.Draw(Feature.UniqueIndex) ? script.Id : null,
            Life = switches.Draw(Feature.Expiry) ? TimeSpan.FromDays(Random.Next(1, 3)) : null,
        });
    }

    /// <summary>Sets the balance that the activation already has.</summary>
    private Script Unchanged() => Empty() with { Balance = account.Stored.Balance };

    private Script WithStaged(Script script) => script with
    {
        StagesKeys = switches.Draw(Feature.StagedKeys),
        StagesEvent = switches.Draw(Feature.Events),
        StagesCall = switches.Draw(Feature.StagedCalls),
        StagesRefusedCall = switches.Draw(Feature.RefusedCalls, 0.3),
        Reminder = switches.Draw(Feature.Reminders) ? $"reminder-{Random.Next(3)}" : null,
        RemovesReminder = Random.Next(3) == 0,
        Edits = switches.Draw(Feature.Collections, 0.7)
            ? string.Join(' ', Enumerable.Range(0, Random.Next(1, 9)).Select(_ => DrawEdit()))
            : null,
    };

    private string DrawEdit()
    {
        if (switches.Draw(Feature.CollectionClears, 0.05)) return Lines.Clear;
        return $"{Random.Next(-3, 12)}={(Random.Next(4) == 0 ? "" : Random.Next(1, 1000))}";
    }

    /// <summary>
    /// Most scripts keep the size, so that their write can be a patch. A state has about 300 further bytes.
    /// </summary>
    private int? DrawTextLength()
    {
        int jitter = Random.Next(-500, 100);
        if (switches.Draw(Feature.AroundChunkSize, 0.2)) return MaxRowBytes + jitter;
        if (switches.Draw(Feature.LargeStates, 0.15)) return 100_000 + jitter;
        if (switches.Draw(Feature.Patches, 0.3)) return 2500 + jitter;
        if (switches.Draw(Feature.AroundPatchSize, 0.3)) return WrittenRows.LeastBytes + jitter;
        bool shrinks = Random.Next(2) == 0 && account.Stored.Ledger?.TextLength > MaxRowBytes / 2;
        return shrinks ? 10 : null;
    }
}
