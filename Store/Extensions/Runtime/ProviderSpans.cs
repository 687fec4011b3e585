using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Makes the providers' spans. The key-value calls inside them get none of their own.</summary>
internal static class ProviderSpans
{
    public static bool AreOn => StoreSpans.Source.HasListeners();

    /// <param name="collection">A grain type or a class, never a key.</param>
    public static Activity? Start(string operation, string collection) => StoreSpans.Start(operation, collection);

    /// <summary>The span's name has the stream's namespace and not its key, so that there are few names.</summary>
    public static Activity? StartSend(string provider, string? streamNamespace, int events)
    {
        string destination = string.IsNullOrEmpty(streamNamespace) ? provider : $"{provider}/{streamNamespace}";
        return StoreSpans.Source.StartActivity($"send {destination}", ActivityKind.Producer)
            ?.SetTag("messaging.system", StoreSpans.SystemName).SetTag("messaging.operation.name", "send")
            .SetTag("messaging.operation.type", "send").SetTag("messaging.destination.name", destination)
            .SetTag("messaging.batch.message_count", events > 1 ? events : null);
    }

    /// <inheritdoc cref="StoreSpans.EndWith(Activity?, Task)"/>
    public static Task EndWith(Activity? span, Task call) => StoreSpans.EndWith(span, call);

    /// <summary>Gives each enumeration of a query one span, however many pages it reads.</summary>
    /// <param name="index">Null if the query uses none.</param>
    public static IAsyncEnumerable<T> Query<T>(string operation, string collection, string? index, IAsyncEnumerable<T> rows) =>
        AreOn ? StoreSpans.Around(() => Start(operation, collection)?.SetTag("orleans.raft.index", index), rows) : rows;
}
