using Orleans.Serialization;

namespace Orleans.Raft.States;

/// <summary>Orleans' binary serializer, for the values that JSON cannot hold.</summary>
internal sealed class BinaryValues(Serializer serializer)
{
    public bool Knows(Type type) => serializer.CanSerialize(type);

    /// <returns>Null if the serializer does not know some part of the value.</returns>
    public byte[]? TryWrite(object? value) =>
        ApplicationCode.ResultOf(() => value is null || Knows(value.GetType()) ? serializer.SerializeToArray(value) : null);

    /// <returns>Null unless the bytes can be read again.</returns>
    public byte[]? TryWrite(object? value, out object? copy)
    {
        byte[]? bytes = TryWrite(value);
        copy = bytes is null ? null : ApplicationCode.ResultOf(() => Read(bytes));
        return copy is null ? null : bytes;
    }

    /// <exception cref="InvalidDataException">The bytes are damaged, or name a class that does not exist.</exception>
    public object? Read(byte[] bytes)
    {
        try
        {
            return serializer.Deserialize<object>(bytes);
        }
        catch (Exception failure)
        {
            throw new InvalidDataException(
                "A value of the state that is kept in Orleans' binary format cannot be read, perhaps because its class was "
                + $"renamed. The stored state is unchanged. {failure.Message}");
        }
    }
}
