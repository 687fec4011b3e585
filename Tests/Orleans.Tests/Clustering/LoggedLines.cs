using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Keeps everything that is logged.</summary>
internal sealed class LoggedLines : ILoggerProvider, ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();

    public IEnumerable<string> With(params string[] parts) => _lines.Where(line => parts.All(line.Contains));

    public Task WaitForAsync(params string[] parts) => RaftTestCluster.WaitAsync(
        $"'{string.Join("', '", parts)}' is logged", () => Task.FromResult(With(parts).Any()));

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) => _lines.Enqueue($"{formatter(state, exception)} {exception}");

    public ILogger CreateLogger(string categoryName) => this;

    public bool IsEnabled(LogLevel logLevel) => true;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public void Dispose()
    {
    }
}
