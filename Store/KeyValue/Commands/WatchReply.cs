namespace Orleans.Raft.KeyValue;

/// <summary>A change of a row, as reported to a watcher.</summary>
/// <param name="Value">Null if the row was removed.</param>
/// <param name="Version">The version of the command that made the change. Watchers resume from this version.</param>
/// <param name="RowVersion">
/// The version assigned to the row. It is lower than the command's version if a transaction prepared the write earlier.
/// </param>
internal readonly record struct WatchedChange(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, long Version, long RowVersion);

/// <summary>The answer to a <see cref="WatchRequest"/>.</summary>
/// <param name="UpTo">
/// Every requested change up to this version is in <paramref name="Changes"/>. Null if the group no longer has all of
/// them.
/// </param>
/// <param name="Changes">Oldest first. Changes of the same version are in key order, each key once.</param>
/// <param name="Group">The group's descriptor if it does not own the range; otherwise null.</param>
internal sealed record WatchReply(long? UpTo, IReadOnlyList<WatchedChange> Changes, GroupDescriptor? Group = null)
{
    private const byte Known = 1;
    private const byte Forgotten = 2;
    private const byte Elsewhere = 3;
    private const byte KnownInPart = 4;
    private const byte Put = 1;
    private const byte Delete = 0;

    /// <summary>Whether the group has later changes. Only a request that catches up is told.</summary>
    public bool HasMore { get; init; }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(Group is not null ? Elsewhere : UpTo is null ? Forgotten : HasMore ? KnownInPart : Known);
        if (Group is not null) buffer.Block(Group.Encode());
        if (Group is not null || UpTo is not { } version) return buffer.ToArray();
        buffer.Varint((ulong)version);
        buffer.Varint((ulong)Changes.Count);
        for (int i = 0; i < Changes.Count; i++)
        {
            WatchedChange change = Changes[i];
            buffer.Byte(change.Value is null ? Delete : Put);
            buffer.Varint((ulong)change.Version);
            buffer.Varint((ulong)change.RowVersion);
            buffer.Block(change.Key.Span);
            if (change.Value is { } value) buffer.Block(value.Span);
        }
        return buffer.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are not a valid reply.</exception>
    public static WatchReply Decode(ReadOnlySpan<byte> bytes) =>
        bytes is [Elsewhere, ..] && new ByteReader(bytes[1..]).TryBlock(out ReadOnlySpan<byte> group)
            ? new WatchReply(null, [], GroupDescriptor.Decode(group))
            : TryDecodeChanges(bytes) ?? throw new InvalidDataException("The answer to a watch is malformed.");

    /// <summary>Null if the bytes are malformed, or name another group.</summary>
    public static WatchReply? TryDecodeChanges(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte kind)) return null;
        if (kind == Forgotten) return new WatchReply(null, []);
        if (kind is not (Known or KnownInPart) || !reader.TryPositive(out long upTo)
            || !reader.TryPositive(out long count))
            return null;
        var changes = new List<WatchedChange>();
        for (; count > 0; count--)
        {
            if (!reader.TryByte(out byte what) || what > Put || !reader.TryPositive(out long version)
                || !reader.TryPositive(out long rowVersion) || !reader.TryBlock(out ReadOnlySpan<byte> key))
                return null;
            ReadOnlySpan<byte> value = default;
            if (what == Put && !reader.TryBlock(out value)) return null;
            ReadOnlyMemory<byte>? copy = NullArrays.Optional(what == Put ? value.ToArray() : null);
            changes.Add(new WatchedChange(key.ToArray(), copy, version, rowVersion));
        }
        return reader.IsAtEnd ? new WatchReply(upTo, changes) { HasMore = kind == KnownInPart } : null;
    }
}
