using Orleans.Raft.Extensions;

namespace Orleans.Raft.Providers.Tests;

public sealed class CommitContentTests
{
    [Fact]
    public void Only_whole_hashes_of_a_fingerprint_match()
    {
        var commit = new CommitContent([([1], null, []), ([2], null, [])]);
        byte[] both = commit.Fingerprint(isRefused: false);

        Assert.True(commit.Repeats(both) && commit.Repeats(both[32..]));
        Assert.False(commit.Repeats(both[..1]));
        Assert.False(commit.Repeats(both[..33]));
        Assert.False(commit.Repeats(both[1..33]));
    }
}
