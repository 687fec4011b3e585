namespace Orleans.Raft.Common;

/// <summary>Recognises the types of Orleans' journaling by their names, because a silo may lack its package.</summary>
internal static class OrleansJournaling
{
    private const string Namespace = "Orleans.Journaling";

    /// <summary>Whether a type is in the namespace of Orleans' journaling.</summary>
    /// <exception cref="OrleansConfigurationException">
    /// The type belongs to a journaling in another namespace. The answer "no" would make the silo overlook its data.
    /// </exception>
    public static bool Contains(Type type)
    {
        if (type.Namespace == Namespace) return true;
        if (!HasMoved(type)) return false;
        throw new OrleansConfigurationException("This version of Orleans.Raft does not work with Orleans' journaling "
            + $"in the namespace {type.Namespace}, because it could not check the data of journals. Use Orleans "
            + $"{OrleansTie.TestedVersions}, or a newer Orleans.Raft.");
    }

    private static bool HasMoved(Type type)
    {
        string[] parts = type.Namespace?.Split('.') ?? [];
        bool isOfOrleans = parts is ["Orleans", not "Raft", ..];
        bool isOfJournaling = parts is [.., "Journaling"] || type.Name is "DurableGrain" or "IJournalStorageProvider";
        return isOfOrleans && isOfJournaling;
    }
}
