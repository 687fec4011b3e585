using Orleans.Configuration;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>The steps that let stored values outlive a change of their classes. Only the default format follows renamed
/// members and keeps unknown ones.</summary>
internal static class NamedStates
{
    /// <summary>A type as this storage writes it.</summary>
    /// <param name="isRewritten">False for an event, which is written only once.</param>
    public static StoredRoot RootOf(this OrleansRaftStateOptions options, Type type, bool isRewritten = true) =>
        new(type, StoredRoot.FormatOf(options.GrainStorageSerializer), isRewritten);

    /// <summary>To be awaited after a value is serialized, and before it is stored.</summary>
    /// <param name="root">Null for a clear.</param>
    public static Task SaveNamesAsync(this OrleansRaftStateOptions options, StoredRoot? root, CancellationToken token)
    {
        if (options.Build is { IsStored: false } build) return RecordAndSaveAsync(options, build, root, token);
        Task recording = options.RecordTypesAsync(root, token);
        return recording.IsCompletedSuccessfully
            ? options.SaveNewNamesAsync(token)
            : SaveAfterAsync(options, recording, token);
    }

    /// <param name="holder">See <see cref="UnknownMembers"/>.</param>
    public static BinaryData Serialize<T>(this OrleansRaftStateOptions options, T state, object? holder) =>
        options.GrainStorageSerializer is StateJson json
            ? json.SerializeFor(holder, state)
            : options.GrainStorageSerializer.Serialize(state);

    /// <inheritdoc cref="StateJson.SerializeUnstored"/>
    public static BinaryData SerializeUnstored<T>(this OrleansRaftStateOptions options, T state, object? holder) =>
        options.GrainStorageSerializer is StateJson json
            ? json.SerializeUnstored(holder, state)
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
        var serializer = options.FormerSerializerOf?.Invoke(stored) ?? options.GrainStorageSerializer;
        var root = new StoredRoot(typeof(T), StoredRoot.FormatOf(serializer));
        Task checking = options.TypeCheck?.RequireReadableAsync(root, token) ?? Task.CompletedTask;
        return checking.IsCompletedSuccessfully && serializer is StateJson json
            ? json.DeserializeAsync<T>(stored, token, holder)
            : DeserializeAfterAsync<T>(options, checking, serializer, stored, holder, token);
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
        options.GrainStorageSerializer is StateJson json && json.Codecs.Unknown.HasLeftOut(holder);

    /// <summary>For a holder whose state no longer exists.</summary>
    public static void ForgetUnknown(this OrleansRaftStateOptions options, object? holder)
    {
        (options.GrainStorageSerializer as StateJson)?.Codecs.Unknown.Forget(holder);
        options.FindDuplicates()?.Remember(state: null, holder, set: null);
    }

    /// <summary>Null unless the storage has the default format.</summary>
    public static StoredDuplicates? FindDuplicates(this OrleansRaftStateOptions options) =>
        (options.GrainStorageSerializer as StateJson)?.Codecs.Unknown.Duplicates;

    private static Task RecordTypesAsync(
        this OrleansRaftStateOptions options, StoredRoot? root, CancellationToken token)
    {
        if (options.TypeCheck is not { } check) return Task.CompletedTask;
        return root is { } written ? check.RequireWritableAsync(written, token) : check.RecordUsedAsync(token);
    }

    private static Task SaveNewNamesAsync(this OrleansRaftStateOptions options, CancellationToken token) =>
        options.GrainStorageSerializer is StateJson json ? json.Codecs.Names.SaveAsync(token) : Task.CompletedTask;

    private static async Task RecordAndSaveAsync(
        OrleansRaftStateOptions options, BuildRecord build, StoredRoot? root, CancellationToken token)
    {
        await build.RequireStoredAsync(token);
        await options.SaveNamesAsync(root, token);
    }

    private static async Task SaveAfterAsync(OrleansRaftStateOptions options, Task recording, CancellationToken token)
    {
        await recording;
        await options.SaveNewNamesAsync(token);
    }

    private static async ValueTask<T?> DeserializeAfterAsync<T>(OrleansRaftStateOptions options, Task checking,
        IGrainStorageSerializer serializer, ReadOnlyMemory<byte> stored, object? holder, CancellationToken token)
    {
        await checking;
        if (serializer is StateJson json) return await json.DeserializeAsync<T>(stored, token, holder);

        options.ForgetUnknown(holder);
        T? state = serializer.Deserialize<T>(new BinaryData(stored));
        StoredRoot root = options.RootOf(typeof(T));
        // A state that would be written back unchanged has no member that this build lacks. A former serializer
        // need not be able to write, so it is not asked.
        bool mayHaveUnknown = root.ErasesUnknown && (serializer != options.GrainStorageSerializer
            || !serializer.Serialize(state).ToMemory().Span.SequenceEqual(stored.Span));
        if (mayHaveUnknown && options.TypeCheck is { } check) await check.RefreshAsync(root, token);
        return state;
    }
}
