using Orleans.Raft.Common;

namespace Orleans.Raft.Streaming;

/// <summary>What streams add to <see cref="Outages"/>, to judge a subscriber's exception.</summary>
internal static class SubscriberFailures
{
    /// <summary>Orleans drops an HTTP status when it sends an exception, which then looks like a failed connection.
    /// </summary>
    public static bool HasStatus(Exception failure) =>
        Outages.CausesOf(failure).Any(cause => cause is HttpRequestException);

    /// <summary>The application's verdict on an exception or on the first of its causes that it knows.</summary>
    public static bool? AskApplication(Publisher publisher, Exception failure)
    {
        if (publisher.Options.IsOutage is not { } isOutage) return null;
        try
        {
            return Outages.CausesOf(failure).Select(isOutage).FirstOrDefault(verdict => verdict is not null);
        }
#pragma warning disable CA1031 // The application's mistake must not replace the subscriber's exception.
        catch (Exception mistake)
#pragma warning restore CA1031
        {
            StreamLog.NotClassified(publisher.Logger, publisher.Provider, mistake);
            return null;
        }
    }
}
