namespace Orleans.Raft.KeyValue;

/// <summary>
/// A key or value in an argument: a string, which is stored as UTF-8, an array or a memory. You need not name this
/// type. A null string or array stays null, so a call that needs bytes refuses it.
/// </summary>
public readonly struct StoreBytes
{
    private readonly ReadOnlyMemory<byte>? _bytes;

    private StoreBytes(ReadOnlyMemory<byte>? bytes) => _bytes = bytes;

    internal ReadOnlyMemory<byte>? Optional => _bytes;

    /// <exception cref="KeyValueArgumentException">The caller has passed null.</exception>
    internal ReadOnlyMemory<byte> Required => _bytes ?? throw new KeyValueArgumentException("BadArgument",
        "A key, prefix or value is null; nothing was sent. Give an empty array or string for no bytes.");

    public static implicit operator StoreBytes(string? text) =>
        new(NullArrays.Optional(text is null ? null : Text.Encode(text)));

    public static implicit operator StoreBytes(byte[]? bytes) => new(NullArrays.Optional(bytes));

    public static implicit operator StoreBytes(ReadOnlyMemory<byte> bytes) => new(bytes);

    public static implicit operator StoreBytes(Memory<byte> bytes) => new(bytes);

    public static implicit operator StoreBytes(ArraySegment<byte> bytes) => new((ReadOnlyMemory<byte>)bytes);
}
