using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Testing;

/// <summary>Connects every host that a test builds to that test's log. .NET announces each host to diagnostic listeners.</summary>
internal sealed class HostLogs : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>
{
    private int _hosts;

    static HostLogs() => DiagnosticListener.AllListeners.Subscribe(new HostLogs());

    /// <summary>Begins a log for the hosts and processes that the caller starts from now on.</summary>
    public static TestLog Collect() => TestLog.Current = new TestLog();

    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting") value.Subscribe(this);
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is { Key: "HostBuilt", Value: IHost host } && TestLog.Current is { } log)
            host.Services.GetRequiredService<ILoggerFactory>().AddProvider(new Logger(log, $"host {Interlocked.Increment(ref _hosts)}", ""));
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error) => throw error;

    private sealed class Logger(TestLog log, string host, string category) : ILoggerProvider, ILogger
    {
        /// <summary>Orleans' own information is hundreds of lines for each start.</summary>
        private readonly LogLevel _least = category.StartsWith("Orleans.Raft", StringComparison.Ordinal) ? LogLevel.Information : LogLevel.Warning;

        public ILogger CreateLogger(string categoryName) => new Logger(log, host, categoryName);

        public bool IsEnabled(LogLevel logLevel) => logLevel >= _least;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (!IsEnabled(logLevel)) return;
            string cause = string.Join('\n', $"{exception}".Split('\n').Take(3));
            log.Add(host, $"{logLevel} {category}[{eventId.Id}] {formatter(state, exception)} {cause}");
        }

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public void Dispose()
        {
        }
    }
}
