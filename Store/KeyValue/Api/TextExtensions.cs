using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Calls of <see cref="IKeyValueStore"/> that take strings, stored as UTF-8, or objects, stored as JSON.
/// </summary>
public static partial class TextExtensions
{
    /// <summary>Sets a key's value.</summary>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    public static Task PutAsync(this IKeyValueStore store, string key, string value, TimeSpan? timeToLive = null,
        CancellationToken cancellationToken = default) =>
        store.PutAsync(key, Text.Encode(value).AsMemory(), timeToLive, cancellationToken);

    /// <summary>Sets a text key to a value in bytes, with an optional time to live.</summary>
    public static Task PutAsync(this IKeyValueStore store, string key, ReadOnlyMemory<byte> value,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        byte[] bytes = Text.Encode(key);
        return timeToLive is { } time
            ? store.PutAsync(bytes, value, time, cancellationToken)
            : store.PutAsync(bytes, value, cancellationToken: cancellationToken);
    }

    /// <summary>Sets a text key to a value in bytes, with an optional time to live. A null array is refused.</summary>
    public static Task PutAsync<TByte>(this IKeyValueStore store, string key, TByte[]? value,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default)
        where TByte : struct, IEquatable<byte> =>
        store.PutAsync(key, NullArrays.Require(value), timeToLive, cancellationToken);

    /// <summary>Sets a key to a text if the key still has the given version; 0 means that it must be missing.</summary>
    public static Task<WriteResult> PutAsync(this IKeyValueStore store, string key, string value, long ifVersion,
        TimeSpan? timeToLive = null, CancellationToken cancellationToken = default) =>
        store.PutAsync(Text.Encode(key), Text.Encode(value), ifVersion, timeToLive, cancellationToken);

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    public static Task DeleteAsync(this IKeyValueStore store, string key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.DeleteAsync(Text.Encode(key), cancellationToken: cancellationToken);
    }

    /// <summary>Removes a key if it still has the given version.</summary>
    public static Task<WriteResult> DeleteAsync(this IKeyValueStore store, string key, long ifVersion,
        CancellationToken cancellationToken = default) =>
        store.DeleteAsync(Text.Encode(key), ifVersion, cancellationToken);

    /// <summary>The value of a key as text, or null.</summary>
    public static async Task<string?> GetTextAsync(this IKeyValueStore store, string key, ReadOptions options = default,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        ReadOnlyMemory<byte>? value = await store.GetAsync(Text.Encode(key), options, cancellationToken);
        return value is { } found ? System.Text.Encoding.UTF8.GetString(found.Span) : null;
    }

    /// <summary>Reads a key's value, version and remaining time to live; null if the key is missing.</summary>
    public static Task<VersionedValue?> ReadAsync(this IKeyValueStore store, string key, ReadOptions options = default,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        return store.ReadAsync(Text.Encode(key), options, cancellationToken);
    }

    /// <summary>Sets a key's value to an object as JSON.</summary>
    /// <exception cref="KeyValueArgumentException">A member would not read back. Nothing was sent.</exception>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static Task PutJsonAsync<T>(this IKeyValueStore store, string key, T value, TimeSpan? timeToLive = null,
        JsonSerializerOptions? json = null, CancellationToken cancellationToken = default) =>
        store.PutAsync(key, ToJson(value, json).AsMemory(), timeToLive, cancellationToken);

    /// <summary>The object that a key holds as JSON; the default value if the key is missing.</summary>
    /// <exception cref="JsonException">The value is not valid JSON for this type.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static async Task<T?> GetJsonAsync<T>(this IKeyValueStore store, string key, ReadOptions options = default,
        JsonSerializerOptions? json = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(store);
        ReadOnlyMemory<byte>? value = await store.GetAsync(Text.Encode(key), options, cancellationToken);
        return value is { } found ? JsonValues.Read<T>(found.Span, json) : default;
    }

    /// <summary>Sets a key's value to an object as JSON.</summary>
    /// <exception cref="KeyValueArgumentException">A member would not read back. Nothing was sent.</exception>
    /// <param name="timeToLive">How long the key lives unless it is written again; null if it never expires.</param>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static StoreTransaction PutJson<T>(this StoreTransaction transaction, string key, T value,
        TimeSpan? timeToLive = null, JsonSerializerOptions? json = null)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return transaction.Put(
            Text.Encode(key), ToJson(value, json).AsMemory(), timeToLive);
    }

    /// <summary>The value as an object that was stored as JSON.</summary>
    /// <exception cref="JsonException">The value is not valid JSON for this type.</exception>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static T? AsJson<T>(this VersionedValue value, JsonSerializerOptions? json = null)
    {
        ArgumentNullException.ThrowIfNull(value);
        return JsonValues.Read<T>(value.Value.Span, json);
    }

    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    private static byte[] ToJson<T>(T value, JsonSerializerOptions? json) =>
        JsonValues.Write(value, json, static message => new KeyValueArgumentException("BadArgument", message));
}
