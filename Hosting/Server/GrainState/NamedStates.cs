using Orleans.Configuration;

namespace Orleans.Raft.Server;

/// <summary>The steps that let a renamed member keep its value. They do nothing for other formats than the
/// default.</summary>
internal static class NamedStates
{
    /// <summary>To be awaited after a state is serialized, and before it is stored.</summary>
    public static Task SaveNamesAsync(this OrleansRaftStateOptions options, CancellationToken token) =>
        options.GrainStorageSerializer is StateJson json ? json.Codecs.Names.SaveAsync(token) : Task.CompletedTask;

    /// <summary>Makes a new object from bytes that this silo has just serialized. Never waits for the store.</summary>
    public static T? ReadBack<T>(this OrleansRaftStateOptions options, ReadOnlyMemory<byte> written) =>
        options.GrainStorageSerializer is StateJson json
            ? json.ReadBack<T>(written)
            : options.GrainStorageSerializer.Deserialize<T>(new BinaryData(written));

    /// <summary>Reads a state with the serializer that has written it. Never blocks for the names of a class.</summary>
    public static ValueTask<T?> DeserializeAsync<T>(
        this OrleansRaftStateOptions options, ReadOnlyMemory<byte> stored, CancellationToken token) =>
        (options.FormerSerializerOf?.Invoke(stored) ?? options.GrainStorageSerializer) switch
        {
            StateJson json => json.DeserializeAsync<T>(stored, token),
            var other => new(other.Deserialize<T>(new BinaryData(stored))),
        };
}
