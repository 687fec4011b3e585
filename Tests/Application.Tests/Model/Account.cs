using Orleans.Raft.Extensions;

namespace Orleans.Raft.Application.Tests;

/// <summary>The model of one grain. Not thread-safe.</summary>
internal sealed class Account(string key, GrainId id)
{
    public string Key => key;

    public GrainId Id => id;

    public string StoredType => ProviderKeys.Part(id.Type.AsSpan());

    public string StoredKey => ProviderKeys.Part(id.Key.AsSpan());

    public Stored Stored { get; private set; } = Stored.Initial;

    /// <summary>The ids of the scripts whose events were stored, in their order.</summary>
    public List<string> Events { get; } = [];

    /// <summary>The ids of the scripts whose staged calls must take effect, in their order.</summary>
    public List<string> Calls { get; } = [];

    /// <summary>How many refusals of staged calls the account must be told of.</summary>
    public long Refusals { get; private set; }

    /// <summary>Every value that the ledger has had, the oldest first.</summary>
    public List<Facts?> Versions { get; } = [];

    /// <summary>The calls of the tally are not undone, whatever becomes of the calling method.</summary>
    public int Tally { get; set; }

    /// <summary>Runs a script in the model, and returns what it must answer.</summary>
    public Outcome Apply(Script script)
    {
        (Outcome outcome, Stored after) = Stored.Run(script);
        if (outcome.Ending == Ending.Replied && script.StagesEvent) Events.Add(script.Id);
        if (outcome.Ending == Ending.Replied && script.StagesCall) Calls.Add(script.Id);
        if (outcome.Ending == Ending.Replied && script.StagesRefusedCall) Refusals++;
        Become(after);
        return outcome;
    }

    public void Become(Stored next)
    {
        Stored = next;
        Versions.Add(next.Ledger);
    }
}
