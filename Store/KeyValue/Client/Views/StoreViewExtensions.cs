using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.KeyValue;

/// <summary>Opens live views of a store.</summary>
public static class StoreViewExtensions
{
    /// <summary>How many bytes of keys and values a view holds by default: 16 MiB.</summary>
    public const long DefaultMaxBytes = 16 << 20;

    /// <summary>
    /// Loads a range of JSON values into memory, and keeps them up to date until the view is disposed of.
    /// </summary>
    /// <param name="json">Default: the rules of <c>GetJsonAsync</c>, and a misspelt member is an error.</param>
    /// <inheritdoc cref="OpenViewAsync{T}(IKeyValueStore, KeyRange, Func{KeyValueEntry, T}, long, ILogger, CancellationToken)"/>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    public static Task<StoreView<T>> OpenViewAsync<T>(this IKeyValueStore store, KeyRange range,
        JsonSerializerOptions? json = null, long maxBytes = DefaultMaxBytes, ILogger? logger = null,
        CancellationToken cancellationToken = default) =>
        store.OpenViewAsync(range, row => ViewJson.Parse<T>(row, json), maxBytes, logger, cancellationToken);

    /// <summary>Loads a range into memory, and keeps it up to date until the view is disposed of.</summary>
    /// <param name="parse">Called once for each new value, with its key. If it throws or returns null, the row is one
    /// of <see cref="ViewSnapshot{T}.Errors"/>.</param>
    /// <param name="maxBytes">The limit for the range's keys and values together, as they are stored.</param>
    /// <param name="logger">Gets warnings about outages and about rows that cannot be parsed.</param>
    /// <returns>A view that has every write that was acknowledged before this call.</returns>
    /// <exception cref="KeyValueArgumentException">The range is empty, or too large (<c>RangeTooLarge</c>).</exception>
    /// <exception cref="UnavailableException">The store did not answer before its deadline.</exception>
    public static Task<StoreView<T>> OpenViewAsync<T>(this IKeyValueStore store, KeyRange range,
        Func<KeyValueEntry, T> parse, long maxBytes = DefaultMaxBytes, ILogger? logger = null,
        CancellationToken cancellationToken = default) =>
        OpenAsync(new StoreView<T>(new ViewSource(store, range, maxBytes, logger), parse), cancellationToken);

    internal static async Task<StoreView<T>> OpenAsync<T>(StoreView<T> view, CancellationToken token)
    {
        try
        {
            await view.LoadAsync().WaitAsync(token);
            return view;
        }
        catch
        {
            await view.DisposeAsync();
            throw;
        }
    }
}
