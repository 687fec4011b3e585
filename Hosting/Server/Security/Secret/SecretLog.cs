using Microsoft.Extensions.Logging;

namespace Orleans.Raft.Server;

internal static partial class SecretLog
{
    [LoggerMessage(303, LogLevel.Warning, "Anybody who reaches this silo can use it: {Reason}.")]
    public static partial void Open(ILogger logger, string reason);

    [LoggerMessage(308, LogLevel.Information,
        "This silo is closed now. It serves only callers with the secret or a token.")]
    public static partial void Closed(ILogger logger);

    [LoggerMessage(309, LogLevel.Warning, "The stored tokens are ignored, and are written again from this silo's "
        + "memory. {Reason}")]
    public static partial void ForgedTokens(ILogger logger, string reason);
}
