using System.Text;

namespace Orleans.Raft.Shell.Tests;

/// <summary>The mistakes in commands for histories, feeds and counts that need no silo to be found.</summary>
public sealed class StateMistakeTests
{
    [Theory]
    [InlineData("history t k --version", "BadOption", "lacks its value")]
    [InlineData("history t k --version 0", "BadOption", "whole number from 1")]
    [InlineData("history t k --version=last", "BadOption", "whole number from 1")]
    [InlineData("history t k --at yesterday", "BadOption", "a date and time")]
    [InlineData("history t k --version 1 --at 2030-01-01T00:00Z", "BadOption", "only one of")]
    [InlineData("history t k --version 1 --limit 1", "BadOption", "only one of")]
    [InlineData("history t k", "BadArgument", "state types lists")]
    [InlineData("get t k --version=1", "BadOption", "takes no value")]
    [InlineData("restore t k", "BadOption", "or --version")]
    [InlineData("restore t k --version 1 --from file", "BadOption", "--from from a backup")]
    [InlineData("restore t k --at 2030-01-01T00:00Z --version 1", "BadOption", "--at from a backup")]
    [InlineData("erase-history t", "BadArgument", "needs 3 arguments")]
    [InlineData("erase-history t k state", "BadArgument", "needs 3 arguments")]
    [InlineData("erase-history t k", "BadArgument", "state types lists")]
    [InlineData("erase t k state", "BadArgument", "needs 3 arguments")]
    [InlineData("erase t k", "BadArgument", "state types lists")]
    [InlineData("erase t k --provider p", "BadOption", "does not belong")]
    [InlineData("entries t k", "BadArgument", "state collections lists")]
    [InlineData("stop-history Order", "BadArgument", "no such history")]
    [InlineData("stop-history Order --namespace n", "BadOption", "does not belong")]
    [InlineData("resend-feed Order", "BadArgument", "no such feed")]
    [InlineData("count age", "BadArgument", "no such index")]
    [InlineData("count age --equals 1 --from 1", "BadOption", "not both")]
    [InlineData("count age --limit 1", "BadOption", "does not belong")]
    [InlineData("stop Order", "BadArgument", "stop-history|stop-feed")]
    public async Task A_mistake_is_refused_with_advice(string words, string code, string advice)
    {
        var cluster = new FakeCluster();
        using var output = new MemoryStream();
        Assert.Equal(1, await new ShellSession(cluster, cluster, null, null, new ShellOptions())
            .ExecuteAsync(["state", .. words.Split(' ')], output));
        string text = Encoding.UTF8.GetString(output.ToArray());
        Assert.StartsWith($"ERR {code}: ", text);
        Assert.Contains(advice, text);
    }
}
