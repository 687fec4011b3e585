using Xunit;

namespace Orleans.Raft.Testing;

/// <summary>The contract of a host that can also kill and isolate its nodes.</summary>
public abstract class ShellFaultContract : ShellContract
{
    [Fact]
    public async Task Commands_succeed_while_a_minority_is_killed_and_after_it_returns()
    {
        string[] keys = await KeyPerGroupAsync();
        string[] nodes = await NodesAsync();
        string[] minority = nodes[..((nodes.Length - 1) / 2)];
        await ExpectAsync([.. keys.Select(key => $"put '{key}' before")], [.. keys.Select(_ => "OK")]);

        await ExpectAsync([.. minority.Select(node => $"kill {node}")], [.. minority.Select(_ => "OK")]);
        Assert.Contains($"node {minority[0]} state=down ", (await RunAsync("status")).Output);
        await ExpectAsync([.. keys.Select(key => $"append '{key}' -during")], [.. keys.Select(_ => "OK")]);
        await ExpectAsync([.. keys.Select(key => $"get '{key}'")], [.. keys.Select(_ => "before-during")]);

        await ExpectAsync([.. minority.Select(node => $"start {node}")], [.. minority.Select(_ => "OK")]);
        await ExpectAsync([.. keys.Select(key => $"get '{key}'")], [.. keys.Select(_ => "before-during")]);
        Assert.Contains($"node {minority[0]} state=up ", (await RunAsync("status")).Output);
    }

    [Fact]
    public async Task Commands_succeed_while_a_minority_is_isolated_and_after_healing()
    {
        string[] keys = await KeyPerGroupAsync();
        string[] nodes = await NodesAsync();
        string[] minority = nodes[^((nodes.Length - 1) / 2)..];
        await ExpectAsync([.. minority.Select(node => $"isolate {node}")], [.. minority.Select(_ => "OK")]);
        await ExpectAsync([.. keys.Select(key => $"put '{key}' v")], [.. keys.Select(_ => "OK")]);
        await ExpectAsync(["heal", .. keys.Select(key => $"get '{key}'")], ["OK", .. keys.Select(_ => "v")]);
    }
}
