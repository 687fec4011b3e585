namespace Orleans.Raft.KeyValue;

internal static class StoreTelemetry
{
    /// <summary>The name of all the store's meters and activity sources.</summary>
    public const string Name = "Orleans.Raft";
}
