using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Sorts rows into the kinds of data that an operator tells apart.</summary>
internal static class DataKinds
{
    /// <summary>Positions among the <see cref="Names"/>.</summary>
    public const int Keys = 0, Collections = 2;

    public static readonly string[] Names =
        ["keys", "states", "collections", "indexes", "histories", "replies and timers", "queues", "cache",
            "large values", "other providers"];

    /// <summary>The position of a kind among the <see cref="Names"/>.</summary>
    /// <param name="prefix">The start of a key. For one of the store's own keys, it includes the folder.</param>
    public static int Of(ColumnFamily family, ReadOnlySpan<byte> prefix)
    {
        if (!prefix.StartsWith("~orleans/"u8)) return Keys;
        return Array.IndexOf(Names, ProviderKeys.Describe(prefix.ToArray()).Split('/')[1] switch
        {
            _ when HistoryKey.IsOfHistory(family, prefix) => "histories",
            "grains" when family == CallReceipt.Family => "replies and timers",
            "grains" or "state" or "transactional" or "deadlines" => "states",
            "collections" => "collections",
            "indexes" => "indexes",
            "streams" or "calls" => "queues",
            "cache" => "cache",
            "chunks" or "uploads" => "large values",
            _ => "other providers",
        });
    }
}
