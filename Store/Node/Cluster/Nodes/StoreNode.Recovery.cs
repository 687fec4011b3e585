using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Recovering groups that have lost their majority.</content>
internal sealed partial class StoreNode
{
    /// <summary>Whether this node belongs to a cluster and its storage works, so that it can serve
    /// <see cref="RecoverAsync"/>.</summary>
    public bool CanRecover => _options.Controller is not null && _formation.Formed.IsCompletedSuccessfully
        && Refusal is null && !IsDismissed && Storage.Failure is null && Storage.StalledFor < Recovery.LostAfter;

    internal RecoveryConductor Recovery { get; }

    /// <summary>
    /// Extracts the request for <see cref="RecoverAsync"/> from a batch; null if the batch holds anything else.
    /// </summary>
    public static RecoverRequest? FindRecoverRequest(in GroupRequest request) => request.Kind == RequestKind.Administer
        && AdministrationCodec.TryDecodeRequest(request.Batch.Span, out AdministrationRequest decoded)
            ? decoded as RecoverRequest : null;

    /// <summary>Lets <see cref="Formed"/> complete after a restart even if no other node answers.</summary>
    public void StopWaitingForOthers() => Folders.StopWaiting();

    /// <summary>Plans a recovery or takes its next step. Hosts call this on any node, since there may be no
    /// controller.</summary>
    public async Task<GroupReply> RecoverAsync(RecoverRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (!CanRecover) return GroupReply.Of(GroupReplyStatus.Unavailable);
        StopWaitingForOthers();
        AdministrationAnswer answer = Control is null
            ? new AdministrationAnswer(AdministrationStatus.UnderWay, $"{Name} starts without the other nodes")
            : await Recovery.ServeAsync(request);
        return new GroupReply(GroupReplyStatus.Answered, AdministrationCodec.Encode(answer));
    }
}
