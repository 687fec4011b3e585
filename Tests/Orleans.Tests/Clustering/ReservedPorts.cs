namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Ports that stay free while a test is not using them, because the operating system never assigns them automatically.
/// </summary>
internal static class ReservedPorts
{
    public static int Next() => FreePort();

    public static int[] Next(int count) => [.. Enumerable.Range(0, count).Select(_ => Next())];

    public static string AsSeeds(params int[] ports) => string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
}
