using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Sends administrators' requests to the controller, which runs on the meta group's leader.</summary>
/// <param name="timeout">How long to keep trying to reach the controller.</param>
internal sealed class AdministrationClient(IStoreConnection connection, TimeProvider time, TimeSpan timeout)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Sends a request until it is answered.</summary>
    /// <exception cref="UnavailableException">
    /// The controller did not answer in time. The request may still take effect, and is safe to repeat.
    /// </exception>
    public async Task<AdministrationAnswer> AskAsync(
        AdministrationRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        request = request.WithOwnBuffers();
        long start = time.GetTimestamp();
        int redirects = 0;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var message = new GroupRequest(RequestKind.Administer, AdministrationCodec.Encode(request));
            GroupReply reply = await connection.ExecuteAsync(GroupId.Meta, message);
            if (reply.Status == GroupReplyStatus.Answered)
            {
                return AdministrationCodec.TryDecodeAnswer(reply.Answers.Span, out AdministrationAnswer answer)
                    ? answer
                    : throw new UnavailableException("The controller's answer cannot be read: it comes from another "
                        + "version. Use the program of the version that the cluster runs.");
            }
            // A controller cannot read a level that is higher than its own.
            if (reply.Status == GroupReplyStatus.Malformed && request is FinishUpgradeRequest finish)
            {
                return new AdministrationAnswer(AdministrationStatus.Refused,
                    $"Some silos run a version before {FeatureLevel.Of(finish.Level).Program}.");
            }
            if (reply.Status == GroupReplyStatus.Malformed)
                throw new UnavailableException("The cluster does not understand the request: it runs another version. "
                    + $"This program has version {typeof(KvClient).Assembly.GetName().Version!.ToString(3)}. Use the "
                    + "version that 'status --health' shows for the silos.");
            // The request may have taken effect, so mark the next attempt as a retry.
            if (reply.Status == GroupReplyStatus.Unknown) request = request with { IsRepeat = true };
            if (time.GetElapsedTime(start) >= timeout) throw NoAnswer(request);
            if (!reply.IsRedirect || ++redirects % 2 == 0)
                await Task.Delay(RetryInterval, time, cancellationToken);
        }
    }

    private static UnavailableException NoAnswer(AdministrationRequest request) => new(request is RecoverRequest
        ? "No node that still has its data answered. Ask a silo that runs such a node."
        : "The cluster's controller did not answer: the meta group has no leader, or it cannot be reached. Check " +
            "that most of the nodes of g0 are up; the other groups keep working without the controller. "
            + "If those nodes are lost, see 'help recover'.");
}
