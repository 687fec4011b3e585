namespace Orleans.Raft.Application.Tests;

/// <summary>What one call of a <see cref="ScriptedGrain{TLedger}"/> does. A null member changes nothing.</summary>
[GenerateSerializer]
public sealed record Script([property: Id(0)] string Id)
{
    /// <summary>Replaces the balance, before <see cref="Amount"/> is added.</summary>
    [Id(1)]
    public int? Balance { get; init; }

    /// <summary>The method throws, after all its changes, if this makes the balance negative.</summary>
    [Id(2)]
    public int Amount { get; init; }

    [Id(3)]
    public int? TextLength { get; init; }

    [Id(4)]
    public string? Tag { get; init; }

    [Id(5)]
    public string? Email { get; init; }

    [Id(6)]
    public TimeSpan? Life { get; init; }

    /// <summary>Is added to the second state.</summary>
    [Id(7)]
    public int Points { get; init; }

    [Id(8)]
    public bool Clears { get; init; }

    /// <summary>Whether the method writes its states itself, which an atomic method need not do.</summary>
    [Id(9)]
    public bool Writes { get; init; }

    /// <summary>Stages a put, and increments of the account's counter and of the application's.</summary>
    [Id(10)]
    public bool StagesKeys { get; init; }

    /// <summary>Is taken from a stock that must not become negative.</summary>
    [Id(11)]
    public int Tickets { get; init; }

    [Id(12)]
    public bool StagesEvent { get; init; }

    [Id(13)]
    public string? Reminder { get; init; }

    [Id(14)]
    public bool RemovesReminder { get; init; }

    /// <summary>Makes a named call of the account's <see cref="ITally"/>.</summary>
    [Id(15)]
    public bool CallsTally { get; init; }

    /// <summary>Changes nothing. A repeat of a named call has these items in another order.</summary>
    [Id(16)]
    public Dictionary<string, decimal>? Memo { get; init; }

    /// <summary>Stages a call of the application's <see cref="IReceiver"/>.</summary>
    [Id(17)]
    public bool StagesCall { get; init; }

    /// <summary>Stages a call that the receiver refuses, and of which the account is told.</summary>
    [Id(18)]
    public bool StagesRefusedCall { get; init; }

    /// <summary>Is taken from the stock if that has enough. Otherwise the script continues without.</summary>
    [Id(19)]
    public int TriedTickets { get; init; }

    /// <summary>The changes of the collection, as in <c>3=17 5= clear</c>. A key without a value is removed.</summary>
    [Id(20)]
    public string? Edits { get; init; }

    public override string ToString() => string.Join(' ', GetType().GetProperties()
        .Select(member => (member.Name, Value: member.GetValue(this)))
        .Where(member => member.Value is not (null or 0 or false or Dictionary<string, decimal>))
        .Select(member => $"{member.Name}={member.Value}"));
}

/// <summary>The grain's two states as the method has left them.</summary>
/// <param name="Lines">What the method has read from its collection, before it has written its changes.</param>
[GenerateSerializer]
public sealed record Reply([property: Id(0)] int Balance, [property: Id(1)] int Points, [property: Id(2)] string Lines);

/// <summary>The names that the silos, the grains and the model share.</summary>
internal static class Names
{
    public const string Streams = "streams", Events = "events", Feed = "ledgers";

    /// <summary>The grain storage of the second state. It sorts after the default one.</summary>
    public const string PointStorage = "points";

    public const string NotEnough = "Not enough money.", Outage = "The script has met an outage.";

    /// <summary>The id of the first script of the account that only holds an address.</summary>
    public static string TakenEmailOf(string prefix) => $"{prefix}holder-1";

    /// <param name="account">A grain key, which is the application's prefix, a dot and a name.</param>
    public static string TotalOf(string account) => $"{account.Split('.')[0]}.total";

    /// <inheritdoc cref="TotalOf"/>
    public static string ReceiverOf(string account) => account.Split('.')[0];

    public static string RefusalsOf(string account) => $"{account}.refusals";

    public static string CountOf(string account) => $"{account}.count";

    public static string LastOf(string account) => $"{account}.last";

    public static string StockOf(string account) => $"{account}.stock";
}
