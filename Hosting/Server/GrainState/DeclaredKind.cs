using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Data that a build finds by names in its code: a state of a grain type, its events, collections, journals
/// or reminders, or all that a provider of streams or journals has.</summary>
/// <param name="Folder">The first part of the data's keys.</param>
/// <param name="Kind">A generic grain type has no type arguments. A whole provider has no grain type, and its name is
/// the one that <c>BeginEmpty</c> takes. Other parts that do not apply are empty too.</param>
/// <param name="Class">The alias of a state's class, or else its name, as a part of a key.</param>
internal sealed record DeclaredKind(string Folder, StateKind Kind, string Class)
{
    public const string Grains = "grains", Transactional = "transactional", Events = "events", Journals = "journals",
        Reminders = "reminders", Streams = "streams";

    /// <summary>A collection is two kinds, for its values and for its keys. Neither has a provider.</summary>
    public const string Entries = "entries", EntryKeys = "entry-keys";

    /// <summary>The types of the values, for a kind of this build.</summary>
    public Type[] Values { get; init; } = [];

    /// <summary>For a collection of this build: the grain storage that serializes its values, as a part of a key.
    /// </summary>
    public string? Storage { get; init; }

    public bool IsOfCollection => Folder is Entries or EntryKeys;

    /// <summary>Whether the class is or holds one of the application's. Many unrelated states are an <c>int</c>.
    /// </summary>
    public bool HasOwnClass => (ProviderKeys.TextOf(Class) ?? Class)
        .Split(['[', ']', ','], StringSplitOptions.RemoveEmptyEntries)
        .Any(part => !part.Contains('`') && !part.StartsWith("System.", StringComparison.Ordinal));

    public bool IsProvider => Kind.Type == "";

    /// <summary>These stay the same if a state only changes its provider.</summary>
    public (string Type, string Name) Names =>
        (ProviderKeys.TextOf(Kind.Type) ?? Kind.Type, ProviderKeys.TextOf(Kind.Name) ?? Kind.Name);

    public string Path => $"{Folder}/{Kind.Provider}/{Kind.Type}/{Kind.Name}";

    /// <summary>A stored kind lacks <see cref="Values"/>, so they do not count.</summary>
    public bool Equals(DeclaredKind? other) => (Folder, Kind, Class) == (other?.Folder, other?.Kind, other?.Class);

    public override int GetHashCode() => HashCode.Combine(Folder, Kind, Class);
}
