using System.IO.Pipelines;
using Xunit;

namespace Orleans.Raft.Testing;

public abstract partial class ShellContract
{
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Watch_prints_changes_as_they_happen_and_ends_after_its_limit()
    {
        await ExpectAsync(["put wa before"], "OK");
        var output = new Pipe();
        using var lines = new StreamReader(output.Reader.AsStream());
        Task<int> session = CreateSession().RunAsync(
            new MemoryStream("watch --prefix wa --limit 4\nget wa\n"u8.ToArray()), output.Writer.AsStream());
        Assert.Equal("watching", await NextAsync());

        await ExpectAsync(["put wb 0", "put wa 1"], "OK", "OK");
        Assert.Equal("put wa 1", await NextAsync());
        await ExpectAsync(["put wa 'a \"b\"' --cf lock", "put wa 'a \"b\"'", "del wb", "del wa", "txn if wa (nil) put wa ''"],
            "OK", "OK", "OK", "OK", "OK");
        foreach (string line in new[] { "put wa \"a \\\"b\\\"\"", "del wa", "put wa \"\"", "" })
            Assert.Equal(line, await NextAsync());
        Assert.Equal(0, await session.WaitAsync(s_patience));

        Task<string?> NextAsync() => lines.ReadLineAsync().WaitAsync(s_patience);
    }

    [Fact]
    public async Task Stopping_a_watch_is_not_a_failure()
    {
        var output = new Pipe();
        using var lines = new StreamReader(output.Reader.AsStream());
        using var stop = new CancellationTokenSource();
        Task<int> session = CreateSession().ExecuteAsync(["watch"], output.Writer.AsStream(), stop.Token);
        Assert.Equal("watching", await lines.ReadLineAsync().WaitAsync(s_patience));
        await stop.CancelAsync();
        Assert.Equal(0, await session.WaitAsync(s_patience));
    }
}
