using System.Text.RegularExpressions;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>On Unix, .NET's flushes hide a failed fsync. The product must use <c>DiskFlush</c>.</summary>
public sealed partial class FlushTests
{
    [Fact]
    public void The_product_has_one_way_to_flush() => Assert.Empty(
        from project in Repository.ProjectFolders()
        where project != "Bench"
        from file in Repository.Sources(project)
        where Path.GetFileName(file) is not ("DiskFlush.cs" or "UnixSystemCalls.cs" or "WindowsSystemCalls.cs")
        from call in OtherFlush().Matches(File.ReadAllText(file))
        select $"{file}: {call.Value}");

    [Theory]
    [InlineData("file.Flush(true);")]
    [InlineData("file.Flush(flushToDisk: isDurable);")]
    [InlineData("file.Flush(isDurable);")]
    [InlineData("RandomAccess.FlushToDisk(handle);")]
    [InlineData("Options = FileOptions.WriteThrough")]
    [InlineData("UnixSystemCalls.FlushDirectory(path);")]
    public void Every_other_way_is_recognized(string code) => Assert.Matches(OtherFlush(), code);

    [GeneratedRegex(@"\.Flush\([^)]|\bFlushToDisk\(|FileOptions\.WriteThrough|SystemCalls\.Flush|\bf(data)?sync\(")]
    private static partial Regex OtherFlush();
}
