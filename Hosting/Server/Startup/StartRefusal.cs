using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Lets an application's refused start end with its reason. Otherwise Orleans and the host log the exception four times
/// with its stack, the services complain while they are disposed of, and the runtime prints the stack once more.
/// </summary>
/// <remarks>A refusal may come from a constructor or from any step of the start, and only the log sees them all. So
/// this is the first provider of the log, and the filters of the others ask it whether the start was refused.</remarks>
internal sealed partial class StartRefusal : ILoggerProvider, ILogger, IStartFailures
{
    /// <summary>The categories that log an error only if the start has failed, or after it.</summary>
    private static readonly string[] s_starters =
        ["Orleans.Runtime.SiloLifecycleSubject", "Orleans.Runtime.Silo", "Microsoft.Extensions.Hosting.Internal.Host"];

    private static readonly string s_category = typeof(StartRefusal).FullName!;

    private IServiceProvider? _services;

    /// <summary>Null until they are read. Asking for them could repeat the failure that is being logged.</summary>
    private volatile OrleansRaftSiloOptions? _options;
    private volatile bool _isRefused;

    /// <summary>A second call does nothing.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.Has<StartRefusal>()) return;
        var refusal = new StartRefusal();
        services.AddSingleton(refusal).AddSingleton<IStartFailures>(refusal.With);
        services.PostConfigure<LoggerFilterOptions>(refusal.AddFilters);
        services.PostConfigure<OrleansRaftSiloOptions>(options => refusal._options = options);
        services.Insert(0, ServiceDescriptor.Singleton<ILoggerProvider>(refusal.With));
    }

    public ILogger CreateLogger(string categoryName) => s_starters.Contains(categoryName) ? this : NullLogger.Instance;

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel == LogLevel.Error;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel) && exception is not null) Report(exception);
    }

    public void Report(Exception failure)
    {
        if (FindReason(failure) is not { } found) return;
        var lifetime = _services!.GetRequiredService<IHostApplicationLifetime>();
        if (lifetime.ApplicationStarted.IsCancellationRequested) return;
        string reason = IsCausedByData(failure) ? WithFolderFirst(found) : found;
        RefusalExit.Mark(failure, $"This silo does not start. {reason}");
        if (_isRefused) return;
        _isRefused = true;
        // A host may be set to ignore the failure of a background service.
        lifetime.ApplicationStarted.Register(() => _isRefused = false);
        LogRefused(_services!.GetRequiredService<ILogger<StartRefusal>>(), reason);
    }

    public void Dispose()
    {
        // It holds nothing.
    }

    /// <returns>Null for a failure whose stack may help.</returns>
    public static string? FindReason(Exception failure) => failure switch
    {
        OrleansConfigurationException or OptionsValidationException or OtherDataException => failure.Message,
        FormationException or SiloNameTakenException or BackupException or DiskException => failure.Message,
        // The store's own messages say what to do, and those of .NET name the file.
        IOException or InvalidDataException
            when failure.Source?.StartsWith("Orleans.Raft", StringComparison.Ordinal) == true => failure.Message,
        UnauthorizedAccessException or SecuritySettingException => failure.Message,
        AggregateException { InnerExceptions: [var only] } => FindReason(only),
        _ => null,
    };

    /// <summary>Whether an empty data directory may end the refusal. It corrects no wrong setting or code, and the
    /// directory of a silo that runs must not be deleted.</summary>
    private static bool IsCausedByData(Exception refusal) => refusal switch
    {
        AggregateException { InnerExceptions: [var only] } => IsCausedByData(only),
        DiskException => false,
        FormationException or BackupException or IOException or InvalidDataException => true,
        _ => refusal.Data.Contains(SiloFolder.ConflictKey),
    };

    private StartRefusal With(IServiceProvider services)
    {
        _services = services;
        return this;
    }

    private string WithFolderFirst(string reason)
    {
        bool isDevelopment = _services!.GetService<IHostEnvironment>()?.IsDevelopment() == true;
        if (!isDevelopment || _options is not { DataDirectory.Length: > 0 } options) return reason;
        string folder = SiloFolder.PathOf(options.DataDirectory, options.Instance);
        return SiloFolder.HasFile(folder) ? $"{SiloDirectory.AdviseDeleting(folder)} {reason}" : reason;
    }

    private void AddFilters(LoggerFilterOptions filters)
    {
        // Among equal rules the last one counts, so this one only stands for the level of categories without a rule.
        filters.Rules.Insert(0, new(providerName: null, categoryName: null, filters.MinLevel, filter: null));
        for (int i = 0; i < filters.Rules.Count; i++)
        {
            LoggerFilterRule rule = filters.Rules[i];
            filters.Rules[i] = new(rule.ProviderName, rule.CategoryName, rule.LogLevel, (provider, category, level) =>
                !IsMuted(category) && rule.Filter?.Invoke(provider, category, level) != false);
        }
        filters.Rules.Add(new(typeof(StartRefusal).FullName, categoryName: null, LogLevel.Error, filter: null));
    }

    private bool IsMuted(string? category) => _isRefused && category is not null && category != s_category
        && (category.StartsWith("Orleans", StringComparison.Ordinal) || s_starters.Contains(category));

    [LoggerMessage(567, LogLevel.Critical, "This silo does not start. {Reason}")]
    private static partial void LogRefused(ILogger logger, string reason);
}
