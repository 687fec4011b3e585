using System.Collections.Concurrent;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Runs bundles; see <see cref="IBundleGrain"/> and <see cref="IWitnessGrain"/>. Thread-safe.</summary>
/// <param name="execute">Runs a batch. It need not limit the time.</param>
/// <param name="isHere">Whether this silo hosts a node.</param>
/// <param name="limit">A batch that has no reply after this time is answered Unknown.</param>
internal sealed class BundleServer(
    Func<GroupId, GroupRequest, Task<GroupReply>> execute, Func<NodeName, bool> isHere, TimeSpan limit,
    TimeProvider time)
{
    /// <summary>
    /// Once a reply has reached this size, no more answers are added. The client fetches the rest separately.
    /// </summary>
    internal const int FullReplyBytes = 4 << 20;

    /// <summary>
    /// A larger bundle is refused, because delivering its batches would hold up the node loop. The client library sends
    /// far smaller ones.
    /// </summary>
    internal const int MostBatches = 4096;

    /// <summary>
    /// How long omitted replies are kept for the client to fetch. No client waits longer than this for a call.
    /// </summary>
    private static readonly TimeSpan TicketLifetime = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<Guid, Task<GroupReply>?[]> _uncollected = new();

    /// <summary>The present factor for the time limit.</summary>
    public Func<double> Slowness { private get; init; } = () => 1;

    public async Task<BundleReplyMessage> ExecuteAsync(byte kind, uint[] groups, byte[][] batches) =>
        (await RunAsync(kind, acceptsClaim: false, groups, batches)).Message;

    /// <summary>Runs a bundle of linearizable reads whose leaders may answer with claims.</summary>
    /// <param name="witnesses">This silo's statements about other groups, which travel with the reply.</param>
    public async Task<WitnessReplyMessage> ReadAsync(uint[] groups, byte[][] batches, WitnessMessage[] witnesses)
    {
        ((byte[]?[] answers, Guid ticket), Task<GroupReply>[] replies) =
            await RunAsync((byte)RequestKind.LinearizableRead, acceptsClaim: true, groups, batches);
        var claims = new LeaderClaimMessage?[answers.Length];
        for (int i = 0; i < claims.Length; i++)
        {
            if (answers[i] is not null && (await replies[i]).Claim is var (term, leader, voters))
                claims[i] = new LeaderClaimMessage(term.Value, leader.Value, [.. voters.Select(voter => voter.Value)]);
        }
        return new WitnessReplyMessage(answers, ticket, claims, witnesses);
    }

    /// <summary>
    /// Returns a reply that the bundle's reply left out. Its status is Unknown if the ticket has expired or comes from
    /// another silo.
    /// </summary>
    public Task<GroupReply> CollectAsync(Guid ticket, int place) =>
        _uncollected.GetValueOrDefault(ticket)?.ElementAtOrDefault(place)
        ?? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unknown));

    private async Task<(BundleReplyMessage Message, Task<GroupReply>[] Replies)> RunAsync(
        byte kind, bool acceptsClaim, uint[] groups, byte[][] batches)
    {
        if (groups is not { Length: > 0 } || groups.Length != batches?.Length)
            throw new KvGrainException("BadArgument", "A bundle needs one group for each batch; nothing was changed.");
        if (groups.Length > MostBatches)
        {
            throw new KvGrainException("BadArgument",
                $"The bundle has {groups.Length} batches, but the limit is {MostBatches}; nothing was changed.");
        }
        // The audit log sees only the requests that come alone.
        if (kind == (byte)RequestKind.Administer)
            throw new KvGrainException("BadArgument",
                "A bundle cannot hold requests to the controller; nothing was changed.");
        long began = time.GetTimestamp();
        var replies = new Task<GroupReply>[groups.Length];
        for (int i = 0; i < replies.Length; i++)
        {
            GroupRequest request = GroupRequest.FromWire(kind, batches[i]) with { AcceptsClaim = acceptsClaim };
            replies[i] = execute(new GroupId(groups[i]), request);
        }

        // The exception of a failed batch is thrown when the client fetches its reply.
        await StragglerWait.WaitAsync(Task.WhenAny(replies), TimeLeft(began), time);
        long patience = Math.Min(StragglerWait.After(time.GetElapsedTime(began)).Ticks, TimeLeft(began).Ticks);
        await StragglerWait.WaitAsync(Task.WhenAll((Task[])replies), new TimeSpan(patience), time);

        byte[]?[] answers = new byte[replies.Length][];
        for (int i = 0, bytes = 0; i < replies.Length && bytes < FullReplyBytes; i++)
        {
            answers[i] = AnswersOf(replies[i]);
            bytes += answers[i]?.Length ?? 0;
        }
        if (Array.IndexOf(answers, null) < 0) return (new BundleReplyMessage(answers, Guid.Empty), replies);
        var ticket = Guid.NewGuid();
        TimeSpan left = TimeLeft(began);
        _ = KeepAsync(ticket, [.. replies.Select((reply, i) => answers[i] is null
            ? Attempt.WithinAsync(WithoutClaimAsync(reply, groups[i], batches[i]), left, time)
            : null)]);
        return (new BundleReplyMessage(answers, ticket), replies);
    }

    /// <summary>A collected reply cannot carry a claim, so a read that got one is repeated with a round.</summary>
    private async Task<GroupReply> WithoutClaimAsync(Task<GroupReply> reply, uint group, byte[] batch) =>
        await reply is { Claim: null } plain
            ? plain
            : await execute(new GroupId(group), new GroupRequest(RequestKind.LinearizableRead, batch));

    /// <summary>The rest of the bundle's time limit, but no more than any client waits.</summary>
    private TimeSpan TimeLeft(long began) =>
        new(Math.Clamp(((limit * Slowness()) - time.GetElapsedTime(began)).Ticks, 0, TicketLifetime.Ticks));

    private byte[]? AnswersOf(Task<GroupReply> reply) => reply.IsCompletedSuccessfully
        && reply.Result is { Status: GroupReplyStatus.Answered, LeaderHint: { } leader } && isHere(leader)
            ? Payload.Of(reply.Result.Answers)
            : null;

    private async Task KeepAsync(Guid ticket, Task<GroupReply>?[] replies)
    {
        _uncollected[ticket] = replies;
        await Task.Delay(TicketLifetime, time);
        _uncollected.TryRemove(ticket, out _);
    }
}
