using System.Text;
using System.Text.Encodings.Web;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>What a view copies, and the clock and scheduler on which it runs.</summary>
internal sealed partial class ViewSource
{
    private const int MaxNameBytes = 200;

    private readonly ILogger _logger;
    private readonly string _name;

    public ViewSource(IKeyValueStore store, KeyRange range, long maxBytes, ILogger? logger)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxBytes);
        (Store, Range, MaxBytes) = (store, new KeyRange(range.Start.ToArray(), range.End.ToArray()), maxBytes);
        _logger = logger ?? NullLogger.Instance;
        // Only the store knows how long a key may be, so the bound has not been checked yet.
        string start = Encoding.UTF8.GetString(range.Start.Span[..Math.Min(range.Start.Length, MaxNameBytes)]);
        _name = $"the keys from {Quote(start)}{(range.Start.Length > MaxNameBytes ? "..." : "")}";
        var client = store as KvClient;
#pragma warning disable RS0030 // Another implementation of the store has no clock or scheduler to offer.
        (Time, Scheduler) = (client?.Time ?? TimeProvider.System, client?.Scheduler ?? TaskScheduler.Default);
#pragma warning restore RS0030
        TimeSpan timeout = client?.Options.Timeout ?? TimeSpan.FromSeconds(30);
        // A client's timeout can be longer than a timer allows.
        Timeout = TimeSpan.FromTicks(Math.Min(timeout.Ticks, TimeSpan.TicksPerDay));
    }

    public IKeyValueStore Store { get; }

    public KeyRange Range { get; }

    public long MaxBytes { get; }

    public TimeProvider Time { get; init; }

    public TaskScheduler Scheduler { get; init; }

    /// <summary>How long the store may take to start a watch, or to confirm it.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>A deliberate bug for tests to find. Default none.</summary>
    public FaultPoints Faults { get; init; }

    /// <exception cref="KeyValueArgumentException">The rows exceed <see cref="MaxBytes"/>.</exception>
    public void CheckSize(long bytes)
    {
        if (bytes > MaxBytes)
            throw new KeyValueArgumentException("RangeTooLarge", $"The view of {_name} would hold more than "
                + $"{MaxBytes} bytes of keys and values. Remove keys, choose a smaller range, or raise maxBytes.");
    }

    public static UnavailableException Unavailable(string reason) =>
        new($"The view cannot follow the store: {reason}.");

    public void LogFailure(Exception failure) =>
        LogFailure(_logger, _name, failure.Message, failure is KeyValueException ? null : failure);

    public void LogRecovery() => LogRecovery(_logger, _name);

    public void LogUnreadable(string key, Exception failure) => LogUnreadable(_logger, Quote(key), failure);

    /// <summary>Keys are users' text, so they must not break a line of the log.</summary>
    public static string Quote(string key) => $"\"{JavaScriptEncoder.UnsafeRelaxedJsonEscaping.Encode(key)}\"";

    [LoggerMessage(740, LogLevel.Warning, "The view of {Range} may be stale, and keeps trying. {Reason}")]
    private static partial void LogFailure(ILogger logger, string range, string reason, Exception? failure);

    [LoggerMessage(741, LogLevel.Information, "The view of {Range} is current again.")]
    private static partial void LogRecovery(ILogger logger, string range);

    [LoggerMessage(742, LogLevel.Warning, "A view cannot read the row {Key}, and leaves it out until it is corrected.")]
    private static partial void LogUnreadable(ILogger logger, string key, Exception failure);
}
