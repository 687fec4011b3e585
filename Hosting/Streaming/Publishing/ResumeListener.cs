using Microsoft.Extensions.Logging;
using Orleans.Providers.Streams.Common;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Wakes a stream when a subscriber resumes it from a token. Orleans tells no provider of that, and its only trace is a
/// debug message that holds the token. Without this, a rewind would begin only with the stream's next event.
/// </summary>
internal sealed class ResumeListener(ILogger inner, Publisher publisher) : ILogger<PersistentStreamProvider>
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Debug || inner.IsEnabled(logLevel);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        // Orleans logs the token twice, the second time among other values.
        if (state is IReadOnlyList<KeyValuePair<string, object?>> and [{ Value: StreamToken token }, _]
            && token.Provider == publisher.Provider)
            publisher.Runtime.Start(() => publisher.WakeAsync(token.Stream, asksAll: true)).Ignore();
        if (inner.IsEnabled(logLevel)) inner.Log(logLevel, eventId, state, exception, formatter);
    }
}
