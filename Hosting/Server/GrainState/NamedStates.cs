using Orleans.Configuration;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>The steps that let stored values outlive a change of their classes. Only the default format follows renamed
/// members and keeps unknown ones.</summary>
internal static class NamedStates
{
    /// <summary>To be awaited after a state is serialized, and before it is stored.</summary>
    public static Task SaveNamesAsync(this OrleansRaftStateOptions options, CancellationToken token) =>
        options.Build is { IsStored: false } build ? RecordAndSaveAsync(options, build, token)
        : options.GrainStorageSerializer is StateJson json ? json.Codecs.Names.SaveAsync(token)
        : Task.CompletedTask;

    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    public static BinaryData Serialize<T>(this OrleansRaftStateOptions options, T state, object? holder) =>
        options.GrainStorageSerializer is StateJson json
            ? json.SerializeFor(holder, state)
            : options.GrainStorageSerializer.Serialize(state);

    /// <summary>Makes a new object from bytes that this silo has just serialized. Never waits for the store.</summary>
    public static T? ReadBack<T>(this OrleansRaftStateOptions options, ReadOnlyMemory<byte> written) =>
        options.GrainStorageSerializer is StateJson json
            ? json.ReadBack<T>(written)
            : options.GrainStorageSerializer.Deserialize<T>(new BinaryData(written));

    /// <summary>Reads a state with the serializer that has written it. Never blocks for the names of a class.</summary>
    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    public static ValueTask<T?> DeserializeAsync<T>(this OrleansRaftStateOptions options, ReadOnlyMemory<byte> stored,
        CancellationToken token, object? holder = null)
    {
        if (options.TypeCheck is { HasPassed: false } check)
            return CheckAndDeserializeAsync<T>(options, check, stored, holder, token);
        var serializer = options.FormerSerializerOf?.Invoke(stored) ?? options.GrainStorageSerializer;
        if (serializer is StateJson json) return json.DeserializeAsync<T>(stored, token, holder);
        options.ForgetUnknown(holder);
        return new(serializer.Deserialize<T>(new BinaryData(stored)));
    }

    /// <summary>Lets the holder's next write keep the unknown members of a stored state, although its objects have not
    /// come from a read of that state.</summary>
    public static async Task AdoptUnknownAsync<T>(
        this OrleansRaftStateOptions options, ReadOnlyMemory<byte> stored, object holder, CancellationToken token)
    {
        if (options.GrainStorageSerializer is not StateJson json) return;
        await options.DeserializeAsync<T>(stored, token, holder);
        json.Codecs.Unknown.Detach(holder);
    }

    public static bool HoldsUnknown(this OrleansRaftStateOptions options, object holder) =>
        options.GrainStorageSerializer is StateJson json && json.Codecs.Unknown.AreIn(holder);

    /// <summary>For a holder whose state no longer exists.</summary>
    public static void ForgetUnknown(this OrleansRaftStateOptions options, object? holder) =>
        (options.GrainStorageSerializer as StateJson)?.Codecs.Unknown.Forget(holder);

    private static async Task RecordAndSaveAsync(
        OrleansRaftStateOptions options, BuildRecord build, CancellationToken token)
    {
        await build.RequireStoredAsync(token);
        await options.SaveNamesAsync(token);
    }

    private static async ValueTask<T?> CheckAndDeserializeAsync<T>(OrleansRaftStateOptions options, ITypeCheck check,
        ReadOnlyMemory<byte> stored, object? holder, CancellationToken token)
    {
        await check.RequirePassedAsync(token);
        return await options.DeserializeAsync<T>(stored, token, holder);
    }
}
