using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>These numbers are stored, and equal those of the public <c>StateChangeKind</c>.</summary>
internal enum FeedCause : byte
{
    Written,
    Cleared,
    Expired,
    Existing,
}

/// <summary>
/// An event of a feed as it is stored. It holds the state's stored bytes, so its writer need not know the class. The
/// subscriber's host turns it into an object.
/// </summary>
/// <param name="Version">Above the version that the state had before, and at most the one that it got.</param>
/// <param name="Stamp">The stamp of the state's row.</param>
/// <param name="Value">Null if the state is cleared, or too large for an event.</param>
internal sealed record FeedEvent(
    StateAddress State, long Version, FeedCause Cause, DateTimeOffset Time, long Stamp, ReadOnlyMemory<byte>? Value)
{
    /// <summary>Orleans' serializer writes this byte only at the end of an object, so no other event begins with it.</summary>
    private const byte Mark = 0xE0;

    private const int MostValueBytes = 512 << 10;

    /// <summary>The state's bytes, and whether they are those of a later change.</summary>
    public async ValueTask<(ReadOnlyMemory<byte>? Value, bool IsNewer)> ReadValueAsync(RecordStore records, CancellationToken token)
    {
        if (Value is not null || Cause is FeedCause.Cleared or FeedCause.Expired) return (Value, false);
        StoredRecord? present = await records.ReadAsync(State.RowKey, token);
        return (present?.Value, present is null || RecordHead.StampOf(present.Head.Value.Span) != Stamp);
    }

    public static bool Is(ReadOnlySpan<byte> stored) => stored is [Mark, ..];

    /// <summary>Whether this is an event whose state must be read at its delivery.</summary>
    public static bool LacksValueIn(ReadOnlySpan<byte> stored) => stored is [Mark, _, (byte)FeedCause.Written or (byte)FeedCause.Existing, 0, ..];

    /// <summary>About how large the event of a state is.</summary>
    public static int EstimateBytes(int stateBytes) => 128 + (stateBytes <= MostValueBytes ? stateBytes : 0);

    /// <summary>What an event holds of a state's row.</summary>
    public static async ValueTask<ReadOnlyMemory<byte>?> ValueOfAsync(
        IKeyValueStore store, byte[] key, ReadOnlyMemory<byte> head, CancellationToken token) =>
        RecordHead.Decode(key, head).Value is { } value
        && value.Length <= Math.Min(MostValueBytes, (await store.GetLimitsAsync(token))?.MaxValueBytes / 2 ?? MostValueBytes)
            ? value
            : default(ReadOnlyMemory<byte>?);

    /// <exception cref="InvalidDataException">The bytes are no such event.</exception>
    public static FeedEvent Decode(ReadOnlyMemory<byte> stored) =>
        RowFormat.Read("an event of a feed"u8.ToArray(), Is(stored.Span) ? stored[1..] : default, static reader =>
        {
            (var cause, bool hasValue) = ((FeedCause)reader.ReadByte(), reader.ReadBoolean());
            return cause <= FeedCause.Existing && StateAddress.Parse(reader.ReadRun()) is { OldHash: null } state
                ? new FeedEvent(state, reader.ReadNumber(), cause, reader.ReadExactTime(), reader.ReadInt64(),
                    hasValue ? reader.ReadRun() : default(ReadOnlyMemory<byte>?))
                : throw new FormatException();
        });

    public byte[] Encode() => [Mark, .. RowFormat.Write(writer =>
    {
        writer.Write((byte)Cause);
        writer.Write(Value is not null);
        writer.WriteRun(State.RowKey);
        writer.WriteNumber(Version);
        writer.WriteExactTime(Time);
        writer.Write(Stamp);
        if (Value is { } value) writer.WriteRun(value.Span);
    })];
}

/// <summary>A service of silos and clients that makes the object that a subscriber gets for a <see cref="FeedEvent"/>.</summary>
internal interface IFeedDecoder
{
    /// <exception cref="UnavailableException">No running silo knows the state's class.</exception>
    Task<object> DecodeAsync(byte[] stored, CancellationToken token);
}
