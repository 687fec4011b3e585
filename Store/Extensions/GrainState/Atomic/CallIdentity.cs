namespace Orleans.Raft.Extensions;

/// <summary>How the attempts of one atomic call find each other.</summary>
/// <param name="Fingerprint">The hash of a named call's arguments, or else the call's id. Its receipt has it
/// too.</param>
/// <param name="OwnKey">Holds the receipt of a repeat or a named call. No other call ever writes it.</param>
/// <param name="SlotKey">Holds the receipt of a first attempt, or of an earlier call. Null for a named call.</param>
/// <param name="Timeout">How long the caller repeats the call.</param>
internal sealed record CallIdentity(
    string Id, byte[] Fingerprint, byte[] OwnKey, byte[]? SlotKey, bool IsRepeat, TimeSpan Timeout)
{
    private static readonly TimeSpan NamedLife = TimeSpan.FromHours(24);

    /// <summary>False only for the first attempt with a generated id, which need not read anything.</summary>
    public bool MayHaveRun => IsRepeat || SlotKey is null;

    /// <summary>How long after its arrival an attempt may begin its commit.</summary>
    public TimeSpan CommitLimit => Timeout + TimeSpan.FromSeconds(10);

    /// <summary>
    /// Outlasts an attempt that arrives at the caller's deadline, and then commits as late as it may.
    /// </summary>
    public TimeSpan Life => SlotKey is null ? NamedLife : Timeout + CommitLimit + TimeSpan.FromSeconds(50);

    /// <param name="place">The grain's key below the kind that <see cref="ReceiptPlaces"/> has for its type. So the
    /// keys sort right after a state of the grain, and one group almost always has them all.</param>
    public static CallIdentity Generated(string place, string id, string slot, bool isRepeat, TimeSpan timeout) =>
        new(id, ProviderKeys.Encode(id), KeyOf(place, "repeat", slot), KeyOf(place, "call", slot), isRepeat, timeout);

    /// <inheritdoc cref="Generated"/>
    public static CallIdentity Named(string place, string name, byte[] fingerprint, bool isRepeat, TimeSpan timeout) =>
        new(name, fingerprint, KeyOf(place, "named", name), SlotKey: null, isRepeat, timeout);

    private static byte[] KeyOf(string place, string kind, string name) =>
        ProviderKeys.Encode($"{place}/{kind}/{ProviderKeys.Part(name)}");
}
