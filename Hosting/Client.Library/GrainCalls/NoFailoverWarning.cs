using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Client;

/// <summary>Says at a client's start that the calls of <c>IKvGrain</c> could not be taken over.</summary>
internal sealed partial class NoFailoverWarning(ILogger<NoFailoverWarning> logger) : IConfigurationValidator
{
    public void ValidateConfiguration() => LogNoFailover(logger);

    [LoggerMessage(83, LogLevel.Warning, "Calls of IKvGrain travel one by one, and stay with a gateway that is lost. The "
        + "application has replaced Orleans' IGrainReferenceRuntime, or this version of Orleans has changed it. Use IKeyValueStore.")]
    private static partial void LogNoFailover(ILogger logger);
}
