using System.Text;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Logs the requests to the controller that enter the cluster on this silo, whichever program sends them. A caller
/// follows a long change by repeating its request, so a repeat is logged only if it has another outcome. Thread-safe.
/// </summary>
internal sealed class AdministrationAudit(AuditLog log, GatewayClients clients, TimeProvider time)
{
    public const string Unknown = "unknown";

    private const string Done = "done";

    /// <summary>A caller that follows a change asks several times a second.</summary>
    private static readonly TimeSpan Memory = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, (string Outcome, long SeenAt)> _unfinished = [];

    /// <summary>Whether a call of the <see cref="IKvGrain"/> grain carries a request to the controller.</summary>
    public static bool Covers(IIncomingGrainCallContext call) =>
        call.Request.GetArgumentCount() == 3 && call.Request.GetArgument(1) is (byte)RequestKind.Administer;

    public static string OutcomeOf(AdministrationAnswer answer) => answer.Status switch
    {
        AdministrationStatus.Done => Done,
        AdministrationStatus.UnderWay => "under-way",
        _ => "Refused",
    };

    /// <summary>
    /// Runs a call that this class <see cref="Covers"/>. An attempt that has reached no controller is not logged.
    /// </summary>
    public async Task InvokeAsync(IIncomingGrainCallContext call)
    {
        // The client may be gone when the answer comes.
        string caller = clients.Describe(call.SourceId);
        bool isRequest = AdministrationCodec.TryDecodeRequest(
            (byte[]?)call.Request.GetArgument(2), out AdministrationRequest request);
        await call.Invoke();
        if (!isRequest || call.Result is not GroupReplyMessage reply) return;
        if ((GroupReplyStatus)reply.Status == GroupReplyStatus.Unknown) Note(caller, request, Unknown);
        else if ((GroupReplyStatus)reply.Status == GroupReplyStatus.Answered)
        {
            Note(caller, request, AdministrationCodec.TryDecodeAnswer(reply.Answers, out AdministrationAnswer answer)
                ? OutcomeOf(answer)
                : Unknown);
        }
    }

    public void Note(string caller, AdministrationRequest request, string outcome)
    {
        if (Describe(request) is not var (action, target)) return;
        // A client sends this request by itself, for each call that needs the new formats.
        bool mayRepeat = request.IsRepeat || request is FinishUpgradeRequest;
        if (IsNews($"{caller} {AuditLog.User} {action} {Convert.ToHexString(target)}", outcome, mayRepeat))
            log.Write(caller, action, target, outcome);
    }

    /// <returns>The command of <c>kv</c> that sends a request; null if it changes nothing.</returns>
    public static string? CommandOf(AdministrationRequest request) => Describe(request)?.Action;

    /// <returns>The command of <c>kv</c> that sends a request, and its target; null if it changes nothing.</returns>
    private static (string Action, byte[] Target)? Describe(AdministrationRequest request) => request switch
    {
        ListGroupsRequest or ListNodesRequest or BalanceStatusRequest or UpgradeStatusRequest
            or RecoverRequest { Consent: null } => null,
        SplitRequest split => ("split", split.Key.ToArray()),
        MergeGroupsRequest merge => Of("merge", $"{merge.Left} with {merge.Right}"),
        GrowGroupsRequest grow => Of("groups add", $"up to {grow.Target} groups"),
        MoveReplicaRequest move => Of("move", $"{move.Group} from {move.From} to {move.To}"),
        TransferLeaderRequest transfer => Of("transfer", $"{transfer.Group} to {transfer.Node}"),
        DrainNodeRequest drain => Of(drain.Undo ? "node drain --undo" : "node drain", drain.Node.Value),
        RemoveNodeRequest remove => Of("node remove", remove.Node.Value),
        ReplaceNodeRequest replace => Of("node replace", replace.Node.Value),
        SwitchBalanceRequest balance => Of(balance.On ? "balance on" : "balance off", "the cluster"),
        FinishUpgradeRequest => Of("upgrade finish", "the cluster"),
        RecoverRequest recover => Of("recover", recover.Group?.ToString() ?? "all"),
        _ => Of(request.GetType().Name, ""),
    };

    private static (string, byte[]) Of(string action, string target) => (action, Encoding.UTF8.GetBytes(target));

    /// <summary>
    /// A request that is done is always news, because somebody may have undone it since the last one.
    /// </summary>
    private bool IsNews(string request, string outcome, bool mayRepeat)
    {
        lock (_unfinished)
        {
            foreach ((string old, (_, long seenAt)) in _unfinished)
                if (time.GetElapsedTime(seenAt) > Memory) _unfinished.Remove(old);
            bool isKnown = _unfinished.Remove(request, out (string Outcome, long) last)
                && mayRepeat && (outcome == last.Outcome || outcome == Unknown);
            if (outcome != Done) _unfinished[request] = (isKnown ? last.Outcome : outcome, time.GetTimestamp());
            return !isKnown;
        }
    }
}
