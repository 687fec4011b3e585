namespace Orleans.Raft.KeyValue.Tests.Api;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(int.MinValue, 3)]
    [InlineData(0, 3)]
    [InlineData(1, 3)]
    [InlineData(2, 6)]
    [InlineData(4, 24)]
    [InlineData(5, 40)]
    [InlineData(65, 40)]
    [InlineData(int.MaxValue, 40)]
    public void The_pause_doubles_with_each_failure_up_to_its_limit(int failures, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), new Backoff(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(40)).After(failures));

    [Fact]
    public void The_limit_holds_for_the_first_pause_too() => Assert.Equal(
        TimeSpan.FromSeconds(1), new Backoff(TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(1)).After(1));

    [Fact]
    public void The_longest_possible_limit_is_reached_without_an_overflow() =>
        Assert.Equal(TimeSpan.MaxValue, new Backoff(TimeSpan.FromTicks(1), TimeSpan.MaxValue).After(64));
}
