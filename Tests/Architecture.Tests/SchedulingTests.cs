using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>
/// Checks that code stays on the injected clock and scheduler. These tests cover the symbols that the compiler is told
/// to ban, and the rules that it cannot enforce.
/// </summary>
public sealed partial class SchedulingTests
{
    [Theory]
    [InlineData("Grains")]
    [InlineData("Hosting/Common/Calls")]
    [InlineData("Hosting/Common/States")]
    [InlineData("Client")]
    [InlineData("Hosting/Client.Library")]
    [InlineData("Store/KeyValue")]
    [InlineData("Store/Node")]
    [InlineData("Store/Extensions")]
    [InlineData("Store/Storage")]
    [InlineData("Store/Storage.PostgreSql")]
    public void No_continuation_leaves_the_context_it_was_awaited_in(string folder)
    {
        foreach (string file in Repository.Sources(folder))
        {
            foreach (Match call in ConfigureAwait().Matches(File.ReadAllText(file)))
            {
                Assert.True(call.Value.Contains("ContinueOnCapturedContext", StringComparison.Ordinal),
                    $"{file}: {call.Value}");
            }
        }
    }

    [Theory]
    [InlineData("Raft", "System.TimeProvider", "System.Diagnostics.Stopwatch", "System.Threading.Tasks.Task",
        "System.Threading.Thread", "System.IO.File", "System.Random.Shared", "System.Guid.NewGuid")]
    [InlineData("Storage", "ConfigureAwait", "Task.Run", "System.Threading.Timer", "System.Threading.Thread",
        "System.DateTime", "System.Guid.NewGuid", "System.Collections.Concurrent.ConcurrentDictionary")]
    [InlineData("Storage.PostgreSql", "ConfigureAwait", "Task.Run", "System.Threading.Timer", "System.Threading.Thread",
        "System.DateTime", "System.Guid.NewGuid", "System.Collections.Concurrent.ConcurrentDictionary")]
    [InlineData("KeyValue", "ConfigureAwait", "Task.Run", "System.Threading.Timer", "System.Threading.Thread",
        "System.DateTime", "System.Guid.NewGuid", "System.Collections.Concurrent.ConcurrentDictionary")]
    [InlineData("Node", "ConfigureAwait", "Task.Run", "System.Threading.Timer", "System.Threading.Thread",
        "System.DateTime", "System.Guid.NewGuid", "System.Collections.Concurrent.ConcurrentDictionary")]
    [InlineData("Extensions", "ConfigureAwait", "Task.Run", "Task.WhenAll", "System.Threading.Tasks.Parallel",
        "System.DateTime", "System.Guid.NewGuid", "System.Random.Shared", "System.Diagnostics.Stopwatch")]
    public void System_clocks_threads_and_randomness_are_banned(string project, params string[] symbols)
    {
        string projectFile = File.ReadAllText(Repository.FileOf(project));
        Assert.Contains("BannedSymbols.txt", projectFile, StringComparison.Ordinal);
        Assert.Contains("BannedApiAnalyzers", projectFile, StringComparison.Ordinal);
        string banned = File.ReadAllText(Repository.PathOf($"{Repository.FolderOf(project)}/BannedSymbols.txt"));
        Assert.All(symbols, symbol => Assert.Contains(symbol, banned, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"ConfigureAwait\([^)]*\)")]
    private static partial Regex ConfigureAwait();
}
