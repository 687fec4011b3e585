namespace Orleans.Raft.Extensions;

/// <summary>The secrets in a process's settings. They are read once, at the start.</summary>
/// <param name="Accepted">The secrets that admit a silo or an administrator. Empty if the process has none.</param>
/// <param name="Earlier">Secrets that admit nobody, and only decrypt what a backup holds.</param>
/// <param name="ListsNone">Whether the setting says <c>none</c>, which allows plain traffic.</param>
internal sealed record ClusterSecret(
    IReadOnlyList<SecretText> Accepted, IReadOnlyList<SecretText> Earlier, bool ListsNone = false)
{
    public static ClusterSecret Missing { get; } = new([], []);

    /// <summary>The secret that encrypts; null if there is none.</summary>
    public SecretText? Current => Accepted is [var first, ..] ? first : null;
}

/// <summary>How far a silo's secret has spread. Thread-safe.</summary>
internal interface ISecretRollout
{
    /// <summary>
    /// Whether every active silo has reported that it is closed, and that this silo's current secret is its current
    /// one too. While the secret changes, no silo may be down either. All silos can then decrypt what this one encrypts
    /// with it.
    /// </summary>
    bool IsEverywhere { get; }

    /// <summary>
    /// Whether some silo has no secret or allows plain traffic, or the silos have not been asked yet.
    /// </summary>
    bool IsOpen { get; }

    /// <summary>Asks the silos now. Without this, they are asked every second once the host has started.</summary>
    Task RefreshAsync();
}

/// <summary>A part of a silo that encrypts rows with the secret. <c>kv secret</c> asks all of them.</summary>
internal interface ISecretUser
{
    /// <summary>Describes the rows that the current secret alone cannot decrypt yet; empty if there are none.</summary>
    Task<IReadOnlyList<string>> FindObstaclesAsync(CancellationToken cancellationToken);
}
