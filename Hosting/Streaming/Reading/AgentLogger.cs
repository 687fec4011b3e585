using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Leaves out what Orleans' agent says about each repeated call, each call without an event, and each stream at a stop.
/// The provider has its own messages. At the level Debug, everything is logged.
/// </summary>
internal sealed class AgentLogger(ILogger inner) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => inner.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) =>
        inner.IsEnabled(logLevel == LogLevel.Information ? LogLevel.Debug : logLevel);

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        bool isExpected = eventId.Name == "LogWarningFailedToDeliverMessage" || exception?.Message == Offer.HasNoEvent;
        if (IsEnabled(isExpected ? LogLevel.Debug : logLevel))
            inner.Log(logLevel, eventId, state, exception, formatter);
    }
}
