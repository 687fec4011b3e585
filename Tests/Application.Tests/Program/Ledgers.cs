namespace Orleans.Raft.Application.Tests;

/// <summary>An account's main state. Rules belong to a class, so there is a class for each set of rules.</summary>
[GenerateSerializer]
public abstract class Ledger
{
    [Id(0)]
    public int Balance { get; set; }

    /// <summary>Gives the state its size.</summary>
    [Id(1)]
    public string Text { get; set; } = "";

    [Id(2)]
    public string? Tag { get; set; }

    [Id(3)]
    public string? Email { get; set; }

    [Id(4)]
    public TimeSpan? Life { get; set; }
}

[GenerateSerializer] public sealed class BareLedger : Ledger;
[GenerateSerializer] public sealed class IndexLedger : Ledger;
[GenerateSerializer] public sealed class ExpiryLedger : Ledger;
[GenerateSerializer] public sealed class IndexExpiryLedger : Ledger;
[GenerateSerializer] public sealed class HistoryLedger : Ledger;
[GenerateSerializer] public sealed class IndexHistoryLedger : Ledger;
[GenerateSerializer] public sealed class ExpiryHistoryLedger : Ledger;
[GenerateSerializer] public sealed class IndexExpiryHistoryLedger : Ledger;
[GenerateSerializer] public sealed class FeedLedger : Ledger;
[GenerateSerializer] public sealed class IndexFeedLedger : Ledger;
[GenerateSerializer] public sealed class ExpiryFeedLedger : Ledger;
[GenerateSerializer] public sealed class IndexExpiryFeedLedger : Ledger;
[GenerateSerializer] public sealed class HistoryFeedLedger : Ledger;
[GenerateSerializer] public sealed class IndexHistoryFeedLedger : Ledger;
[GenerateSerializer] public sealed class ExpiryHistoryFeedLedger : Ledger;
[GenerateSerializer] public sealed class IndexExpiryHistoryFeedLedger : Ledger;

/// <summary>A small state without rules.</summary>
[GenerateSerializer]
public sealed class Counter
{
    [Id(0)]
    public int Value { get; set; }
}

/// <summary>What a ledger holds, as a value that can be compared and printed.</summary>
internal sealed record Facts(int Balance, int TextLength, string? Tag, string? Email, TimeSpan? Life)
{
    public static readonly Facts Initial = new(0, 0, null, null, null);

    private static readonly string s_text = new(new Random(1).GetItems("abcdefghij".AsSpan(), 2 << 20));

    /// <summary>A longer text begins with every shorter one, so that a change of its length makes a patch.</summary>
    public static string TextOf(int length) => s_text[..length];

    public static Facts Of(Ledger ledger)
    {
        Assert.True(s_text.StartsWith(ledger.Text, StringComparison.Ordinal), "The text of a state is damaged.");
        return new(ledger.Balance, ledger.Text.Length, ledger.Tag, ledger.Email, ledger.Life);
    }
}
