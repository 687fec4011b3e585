namespace Orleans.Raft.KeyValue;

/// <summary>
/// Distinguishes a null array from an empty one. C#'s implicit conversion turns both into an empty memory.
/// </summary>
internal static class NullArrays
{
    /// <summary>The array's bytes; null stays null.</summary>
    /// <typeparam name="TByte"><see cref="byte"/>.</typeparam>
    public static ReadOnlyMemory<byte>? Optional<TByte>(TByte[]? bytes) =>
        bytes is null ? default(ReadOnlyMemory<byte>?) : new ReadOnlyMemory<byte>((byte[])(object)bytes);

    /// <summary>A failed task for a call that needs a value and got null.</summary>
    public static Task RefuseNull() => Task.FromException(IsNull());

    /// <summary>The array's bytes.</summary>
    /// <exception cref="KeyValueArgumentException">The array is null.</exception>
    public static ReadOnlyMemory<byte> Require<TByte>(TByte[]? bytes) => Optional(bytes) ?? throw IsNull();

    /// <inheritdoc cref="Require"/>
    public static ReadOnlyMemory<byte> RequirePrefix<TByte>(TByte[]? bytes) => Optional(bytes)
        ?? throw new KeyValueArgumentException("BadArgument", "The prefix is null; nothing was sent. For all keys, use KeyRange.All.");

    private static KeyValueArgumentException IsNull() => new("BadArgument",
        "The value is null; nothing was sent. Give an empty array to store no bytes; "
        + "to remove a key, use DeleteAsync.");
}
