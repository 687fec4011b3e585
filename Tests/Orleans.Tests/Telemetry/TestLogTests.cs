using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

public sealed class TestLogTests
{
    [Fact]
    public async Task The_log_that_a_failure_would_print_has_the_lines_of_the_tests_silo()
    {
        await using var silos = new ApplicationSilos();
        await silos.StartAsync("one", options => options.Name = "a-silo-that-logs");
        Assert.Contains("a-silo-that-logs", TestLog.Current!.ToString(), StringComparison.Ordinal);
    }
}
