using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <content>
/// Every other mix of text, bytes and JSON. C# prefers an overload that names a string or a memory to one with
/// <see cref="StoreBytes"/>, so none of these changes what an existing call means.
/// </content>
public static partial class TextExtensions
{
    /// <summary>Sets a key's value.</summary>
    public static Task PutAsync(this IKeyValueStore store, StoreBytes key, StoreBytes value, CancellationToken cancellationToken) =>
        store.PutAsync(key.Required, value.Required, ColumnFamily.Default, cancellationToken);

    /// <summary>Sets a key's value.</summary>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    /// <param name="ifVersion">The version that the key must have; 0 if it must be missing, and null for any.</param>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    public static Task<WriteResult> PutAsync(this IKeyValueStore store, StoreBytes key, StoreBytes value,
        TimeSpan? timeToLive = null, long? ifVersion = null, bool keepTimeToLive = false, CancellationToken cancellationToken = default)
    {
        StoreTransaction transaction = store.Transaction().Put(key, value, timeToLive, keepTimeToLive);
        if (ifVersion is { } version) transaction.RequireVersion(key.Required, version);
        return KeyValueStoreExtensions.WriteAsync(transaction, cancellationToken);
    }

    /// <summary>Sets a key's value to an object as JSON.</summary>
    /// <exception cref="KeyValueArgumentException">A member would not read back. Nothing was sent.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static Task PutJsonAsync<T>(this IKeyValueStore store, StoreBytes key, T value, CancellationToken cancellationToken) =>
        store.PutAsync(key, ToJson(value, json: null), cancellationToken);

    /// <summary>Sets a key's value to an object as JSON.</summary>
    /// <exception cref="KeyValueArgumentException">A member would not read back. Nothing was sent.</exception>
    /// <inheritdoc cref="PutAsync(IKeyValueStore, StoreBytes, StoreBytes, TimeSpan?, long?, bool, CancellationToken)"/>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static Task<WriteResult> PutJsonAsync<T>(this IKeyValueStore store, StoreBytes key, T value,
        TimeSpan? timeToLive = null, JsonSerializerOptions? json = null, long? ifVersion = null, bool keepTimeToLive = false,
        CancellationToken cancellationToken = default) =>
        store.PutAsync(key, ToJson(value, json), timeToLive, ifVersion, keepTimeToLive, cancellationToken);

    /// <summary>Adds to the end of a key's value; a missing key counts as empty.</summary>
    public static Task AppendAsync(
        this IKeyValueStore store, StoreBytes key, StoreBytes suffix, CancellationToken cancellationToken = default) =>
        store.AppendAsync(key.Required, suffix.Required, ColumnFamily.Default, cancellationToken);

    /// <summary>Adds to the end of a key's value; a missing key counts as empty.</summary>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    [OverloadResolutionPriority(-1)]
    public static Task AppendAsync(this IKeyValueStore store, StoreBytes key, StoreBytes suffix, bool keepTimeToLive,
        CancellationToken cancellationToken = default) => keepTimeToLive
        ? TimeKeepingWrites.AppendAsync(store, key.Required, suffix.Required, ColumnFamily.Default, cancellationToken)
        : store.AppendAsync(key, suffix, cancellationToken);

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public static Task DeleteAsync(this IKeyValueStore store, StoreBytes key, CancellationToken cancellationToken) =>
        store.DeleteAsync(key.Required, ColumnFamily.Default, cancellationToken);

    /// <summary>Replaces a value if it is the expected one. Null stands for no key, on either side.</summary>
    public static Task<CompareAndSetResult> CompareAndSetAsync(this IKeyValueStore store, StoreBytes key,
        StoreBytes? expected, StoreBytes? replacement, CancellationToken cancellationToken = default) =>
        store.CompareAndSetAsync(key.Required, expected?.Optional, replacement?.Optional, ColumnFamily.Default, cancellationToken);

    /// <summary>Replaces a value if it is the expected one. Null stands for no key, on either side.</summary>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    [OverloadResolutionPriority(-1)]
    public static Task<CompareAndSetResult> CompareAndSetAsync(this IKeyValueStore store, StoreBytes key,
        StoreBytes? expected, StoreBytes? replacement, bool keepTimeToLive,
        CancellationToken cancellationToken = default) => keepTimeToLive
        ? TimeKeepingWrites.CompareAndSetAsync(
            store, key.Required, expected?.Optional, replacement?.Optional, ColumnFamily.Default, cancellationToken)
        : store.CompareAndSetAsync(key, expected, replacement, cancellationToken);

    /// <summary>Adds a row at the end of a queue, and returns its sequence number.</summary>
    public static Task<long> EnqueueAsync(
        this IKeyValueStore store, StoreBytes prefix, StoreBytes value, CancellationToken cancellationToken = default) =>
        store.EnqueueAsync(prefix.Required, value.Required, cancellationToken);

    /// <summary>Adds a row at the end, and returns its sequence number.</summary>
    public static Task<long> EnqueueAsync(this StoreQueue queue, StoreBytes value, CancellationToken cancellationToken = default) =>
        queue.EnqueueAsync(value.Required, cancellationToken);

    /// <summary>Reads a key's value; null if the key is missing.</summary>
    public static Task<ReadOnlyMemory<byte>?> GetAsync(this IKeyValueStore store, StoreBytes key,
        ReadOptions options = default, CancellationToken cancellationToken = default) =>
        store.GetAsync(key.Required, options, cancellationToken);

    /// <summary>Reads a key's value; null if the key is missing.</summary>
    [OverloadResolutionPriority(-1)]
    public static Task<ReadOnlyMemory<byte>?> GetAsync(this IKeyValueStore store, StoreBytes key, CancellationToken cancellationToken) =>
        store.GetAsync(key.Required, default, cancellationToken);

    /// <summary>Reads a key's value, version and remaining time to live; null if the key is missing.</summary>
    public static Task<VersionedValue?> ReadAsync(this IKeyValueStore store, StoreBytes key, CancellationToken cancellationToken) =>
        store.ReadAsync(key.Required, default, cancellationToken);

    /// <summary>The value of a key as text, or null.</summary>
    public static async Task<string?> GetTextAsync(this IKeyValueStore store, StoreBytes key, CancellationToken cancellationToken = default) =>
        (await store.GetAsync(key, cancellationToken)).AsText();

    /// <summary>The object that a key holds as JSON; the default value if the key is missing.</summary>
    /// <exception cref="JsonException">The value is not valid JSON for this type.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static async Task<T?> GetJsonAsync<T>(this IKeyValueStore store, StoreBytes key, CancellationToken cancellationToken = default) =>
        (await store.GetAsync(key, cancellationToken)).AsJson<T>();

    /// <summary>Sets a key's value, with an optional time to live.</summary>
    /// <param name="keepTimeToLive">Whether the key expires when it would have without this write.</param>
    public static StoreTransaction Put(this StoreTransaction transaction, StoreBytes key, StoreBytes value,
        TimeSpan? timeToLive = null, bool keepTimeToLive = false, ColumnFamily family = ColumnFamily.Default) =>
        !keepTimeToLive ? transaction.Put(key.Required, value.Required, timeToLive, family)
        : timeToLive is null ? transaction.AddCopy(
            new(key.Required, value.Required, family) { Derivation = Derivation.KeepDeadline })
        : throw new KeyValueArgumentException("BadArgument", "A put cannot both keep a time to live and set one; nothing was sent.");

    /// <summary>Sets a key's value to an object as JSON, with an optional time to live.</summary>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static StoreTransaction PutJson<T>(this StoreTransaction transaction, StoreBytes key, T value,
        TimeSpan? timeToLive = null, JsonSerializerOptions? json = null, bool keepTimeToLive = false) =>
        transaction.Put(key, ToJson(value, json), timeToLive, keepTimeToLive);

    /// <summary>Requires that a key has the given value.</summary>
    public static StoreTransaction RequireValue(this StoreTransaction transaction, StoreBytes key, StoreBytes value) =>
        transaction.RequireValue(key.Required, value.Required);

    /// <summary>A value as UTF-8 text; null stays null.</summary>
    public static string? AsText(this ReadOnlyMemory<byte>? value) =>
        value is { } found ? System.Text.Encoding.UTF8.GetString(found.Span) : null;

    /// <summary>A value as an object that was stored as JSON; null gives the default value.</summary>
    /// <exception cref="JsonException">The value is not valid JSON for this type.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static T? AsJson<T>(this ReadOnlyMemory<byte>? value, JsonSerializerOptions? json = null) =>
        value is { } found ? JsonValues.Read<T>(found.Span, json) : default;

    /// <inheritdoc cref="AsJson{T}(VersionedValue, JsonSerializerOptions)"/>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static T? AsJson<T>(this KeyValueEntry row, JsonSerializerOptions? json = null) => JsonValues.Read<T>(row.Value.Span, json);

    /// <inheritdoc cref="AsJson{T}(VersionedValue, JsonSerializerOptions)"/>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static T? AsJson<T>(this QueueItem item, JsonSerializerOptions? json = null) => JsonValues.Read<T>(item.Value.Span, json);

    /// <summary>The new value of a put as an object that was stored as JSON; the default value for other changes.</summary>
    /// <exception cref="JsonException">The value is not valid JSON for this type.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static T? AsJson<T>(this Change change, JsonSerializerOptions? json = null) =>
        change.Kind == ChangeKind.Put ? JsonValues.Read<T>(change.Value.Span, json) : default;
}
