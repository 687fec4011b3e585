using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Xunit;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests a node that joins while the meta group has no majority. Afterwards the node is either a member or not
/// listed at all, and in both cases it can be added again.</summary>
public sealed class JoiningNodeTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly NodeName[] First = [new("node-1"), new("node-2"), new("node-3")];
    private static readonly NodeName Joining = new("node-4");

    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Fact]
    public async Task A_node_that_was_not_let_in_is_not_listed()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync();
        await cluster.KillAsync(First[0]);
        await cluster.KillAsync(First[1]);
        using var stop = new CancellationTokenSource();
        Task adding = cluster.AddAsync(Joining, stop.Token);
        await Wait.UntilAsync(() => cluster.Find(Joining) is not null);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => adding);
        Assert.Null(cluster.Find(Joining));
        Assert.Equal(First, (await cluster.GetStatusAsync()).Nodes.Select(node => node.Node));

        await cluster.StartAsync(First[0]);
        await cluster.StartAsync(First[1]);
        await AddAgainAsync(cluster);
    }

    [Fact]
    public async Task A_node_that_was_let_in_before_the_controller_stopped_answering_is_listed()
    {
        EmbeddedCluster? cluster = null;
        using var loggers = new Loggers(line =>
        {
            // At this log line the new node is durably registered, but AddAsync has not returned. Stop only the meta
            // replicas: the other nodes must still confirm that the new node's folder is not an outdated copy.
            if (!line.StartsWith("node-4: formed cluster", StringComparison.Ordinal)) return;
            foreach (NodeName node in First) cluster!.Find(node)!.Find(GroupId.Meta)!.Stop("the test stops it");
        });
        cluster = await _temporary.StartAsync(options => options with
        {
            LoggerFactory = loggers,
            Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(1) },
        });
        UnavailableException failure =
            await Assert.ThrowsAsync<UnavailableException>(() => cluster.AddAsync(Joining));
        Assert.StartsWith("node-4 was started and keeps running, but it is unknown", failure.Message);
        Assert.NotNull(cluster.Find(Joining));
        Assert.True(Assert.Single((await cluster.GetStatusAsync()).Nodes, node => node.Node == Joining).IsUp);

        foreach (NodeName node in First)
        {
            await cluster.KillAsync(node);
            await cluster.StartAsync(node);
        }
        await AddAgainAsync(cluster);
    }

    /// <summary>Adds the node again, as soon as the meta group has a leader.</summary>
    private static async Task AddAgainAsync(EmbeddedCluster cluster)
    {
        using var deadline = new CancellationTokenSource(Deadline);
        while (true)
        {
            try
            {
                await cluster.AddAsync(Joining, deadline.Token);
                break;
            }
            catch (UnavailableException)
            {
                deadline.Token.ThrowIfCancellationRequested();
            }
        }
        NodeOverview[] nodes = [.. (await cluster.AdministerAsync(new ListNodesRequest())).Nodes];
        Assert.Equal([.. First, Joining], nodes.Select(node => node.Name));
        Assert.Equal([.. First, Joining], (await cluster.GetStatusAsync()).Nodes.Select(node => node.Node));
        await cluster.KillAsync(Joining); // The node is known by its name.
    }

    /// <summary>Passes every line of the log to a function.</summary>
    private sealed class Loggers(Action<string> see) : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => see(formatter(state, exception));

        public void Dispose()
        {
            // There is nothing to dispose of.
        }
    }
}
