using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.Extensions;

/// <summary>How the attempts of one atomic call find each other.</summary>
/// <param name="Fingerprint">
/// The call's id, or the hash by which 0.8.0 compares the arguments of a named call. Its receipt has it too.
/// </param>
/// <param name="OwnKey">Holds the receipt of a repeat or a named call. No call with another id ever writes it.</param>
/// <param name="SlotKey">Holds the receipt of a first attempt, or of an earlier call. Null for a named call.</param>
/// <param name="Timeout">How long the caller repeats the call.</param>
internal sealed record CallIdentity(byte[] Fingerprint, byte[] OwnKey, byte[]? SlotKey, bool IsRepeat, TimeSpan Timeout)
{
    /// <summary>How long the caller wants a name to be kept.</summary>
    public TimeSpan NameLife { get; init; } = TimeSpan.FromHours(24);

    /// <summary>A hash of the id of a named call's invocation; 0 if there is no such id.</summary>
    public ulong Invocation { get; private init; }

    /// <summary>The hash of a named call's method and arguments; null for a call without a name.</summary>
    public UInt128? ArgumentHash { get; private init; }

    /// <summary>
    /// Holds the outage that has ended this invocation of a named call. The name is then open to other invocations, but
    /// not to this one's late attempts. Null if the call has no name, or its caller does not identify the invocation.
    /// </summary>
    public byte[]? OutageKey { get; private init; }

    /// <summary>False only for the first attempt with a generated id, which need not read anything.</summary>
    public bool MayHaveRun => IsRepeat || SlotKey is null;

    /// <summary>How long after its arrival an attempt may begin its commit.</summary>
    public TimeSpan CommitLimit => Timeout + TimeSpan.FromSeconds(10);

    /// <summary>
    /// Outlasts an attempt that arrives at the caller's deadline, and then commits as late as it may.
    /// </summary>
    public TimeSpan AttemptsLife => Timeout + CommitLimit + TimeSpan.FromSeconds(50);

    /// <summary>How long the call's receipt is kept.</summary>
    public TimeSpan Life => SlotKey is null && NameLife > AttemptsLife ? NameLife : AttemptsLife;

    /// <param name="place">
    /// The grain's key below the kind that <see cref="ReceiptPlaces"/> has for its type. So the keys sort right after a
    /// state of the grain, and one group almost always has them all.
    /// </param>
    public static CallIdentity Generated(string place, string id, string slot, bool isRepeat, TimeSpan timeout) =>
        new(ProviderKeys.Encode(id), KeyOf(place, "repeat", slot), KeyOf(place, "call", slot), isRepeat, timeout);

    /// <inheritdoc cref="Generated"/>
    /// <param name="invocation">Is unique to one invocation by one caller, and the same in all its attempts.</param>
    public static CallIdentity Named(
        string place, string name, string? invocation, NamedArguments arguments, bool isRepeat, TimeSpan timeout) =>
        new(arguments.FormerHash, KeyOf(place, "named", name), SlotKey: null, isRepeat, timeout)
        {
            ArgumentHash = arguments.Hash,
            Invocation = invocation is null
                ? 0
                : BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(ProviderKeys.Encode(invocation))),
            OutageKey = invocation is null ? null : KeyOf(place, "repeat", invocation),
        };

    /// <summary>Whether a receipt is that of this call, and not of another one with the same slot or name.</summary>
    public bool Matches(CallReceipt receipt) => receipt.Name is { } name
        ? name.ArgumentHash == ArgumentHash
        : receipt.Fingerprint.AsSpan().SequenceEqual(Fingerprint);

    /// <summary>Whether another invocation has stored this named call's receipt.</summary>
    public bool IsReplayOf(CallReceipt receipt) => SlotKey is null && receipt.Name?.Invocation != Invocation;

    private static byte[] KeyOf(string place, string kind, string name) =>
        ProviderKeys.Encode($"{place}/{kind}/{ProviderKeys.Part(name)}");
}

/// <summary>Identifies the method and the arguments of a named call.</summary>
/// <param name="FormerHash">The hash that the receipts of 0.8.0 have, and that its silos compare.</param>
internal readonly record struct NamedArguments(UInt128 Hash, byte[] FormerHash);
