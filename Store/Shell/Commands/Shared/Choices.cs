namespace Orleans.Raft.Shell;

/// <summary>A kind of name that only the cluster can list.</summary>
internal enum NameKind
{
    None,
    Node,
    Silo,
    Group,

    /// <summary>A type of grains that have states.</summary>
    StateType,

    /// <summary>A type of grains that have reminders.</summary>
    ReminderType,

    /// <summary>A class of states that has a history.</summary>
    HistoryClass,

    /// <summary>A class of states that has a feed.</summary>
    FeedClass,
}

/// <summary>What Tab offers at one place of a command: fixed words, and names from the cluster.</summary>
internal sealed record Choices(IReadOnlyList<string> Words, NameKind Names = NameKind.None)
{
    public static readonly Choices None = Of();
    public static readonly Choices Nodes = new([], NameKind.Node);
    public static readonly Choices Silos = new([], NameKind.Silo);
    public static readonly Choices Groups = new([], NameKind.Group);

    public static Choices Of(params string[] words) => new(words);
}
