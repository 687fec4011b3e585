using System.Globalization;
using Microsoft.AspNetCore.Http;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Changes the cluster. Each action can first say what it would do.</summary>
internal sealed class ActionRoutes(Backend backend, ClusterWatch watch)
{
    private const string ThisHistory = "thisHistory";

    public IEnumerable<Route> All =>
    [
        Of<SplitBody>("split", "Splits a group, so that a new one begins at the key.", Split),
        Of<MergeBody>("merge", "Merges two neighbouring groups.", Merge),
        Of<MoveBody>("move", "Moves a group's replica to another node.", Move),
        Of<TransferBody>("transfer", "Makes a group's replica on a node its leader.", Transfer),
        Of<GrowBody>("grow", "Divides the groups with the most load and data, until there are so many.", Grow),
        Of<NodeBody>("drain", "Moves all replicas off a node.", (body, cluster) => Drain(body, cluster, undo: false)),
        Of<NodeBody>("undrain", "Lets a node get replicas again.", (body, cluster) => Drain(body, cluster, undo: true)),
        Of<EmptyBody>("backup", "Makes the next scheduled backup due now.", (_, cluster) => BackUp(cluster)),
        OfSwitch("promote", "Makes a standby serve.",
            (control, token) => control.PlanPromotionAsync(token), (control, token) => control.PromoteAsync(Guid.NewGuid(), token),
            new Parameter(ThisHistory, "Whether to promote it although the destination holds another timeline.", "boolean")),
        OfSwitch("demote", "Makes the cluster stop serving for good, and ships its last writes for its standby.",
            (control, token) => control.PlanDemotionAsync(token), (control, token) => control.DemoteAsync(token)),
        OfAsked<StorageBody>("finish-move", "Ends a migration from another provider.",
            (body, call) => Task.FromResult(FinishMove(body, call))),
        Of<LetterBody>("resend-letter", "Sends a dead letter to its subscriber again.", (body, _) => Resend(body)),
        Of<LetterBody>("discard-letter", "Deletes a dead letter.", (body, _) => Discard(body)),
        Of<DeadCallBody>("resend-call", "Sends a refused staged call again.", (body, _) => Resend(body)),
        Of<DeadCallBody>("discard-call", "Deletes a refused staged call.", (body, _) => Discard(body)),
        .. backend.Faults is { } faults ? OfFaults(faults) : [],
    ];

    private static GroupId GroupOf(string text) =>
        uint.TryParse(text.AsSpan().TrimStart('g'), NumberStyles.None, null, out uint number)
            ? new GroupId(number)
            : throw Refusal.BadArgument($"'{text}' is not a group, such as g1.");

    private static NodeName NodeOf(string name, ClusterPicture cluster) =>
        cluster.Status.Nodes.FirstOrDefault(node => node.Node.Value == name)?.Node
        ?? throw Refusal.NotFound($"There is no node '{name}'.");

    private static string SizeOf(GroupId group, ClusterPicture cluster) =>
        cluster.Groups?.FirstOrDefault(one => one.Descriptor.Group == group) is { } known
            ? string.Create(CultureInfo.InvariantCulture, $"{group} ({known.Keys:N0} keys, {known.Bytes / 1e6:N1} MB)")
            : $"{group}";

    /// <summary>What follows for the groups if a node stops taking part.</summary>
    private static string Without(NodeName node, ClusterPicture cluster)
    {
        int lost = cluster.CountNeeding(node);
        return lost > 0
            ? $"{lost} groups are then without a majority, and serve nothing until a node returns. No data is lost."
            : $"It leads {cluster.Status.Groups.Count(group => group.Leader == node)} of {cluster.Status.Groups.Count} "
                + "groups. The others elect new leaders, and no acknowledged write is lost.";
    }

    private static Refusal NoLetter() =>
        Refusal.NotFound("There is no such dead letter. It may have been delivered or discarded meanwhile.");

    private static Plan Simple(string text, Func<CancellationToken, Task> run) => new(text, async (_, token) =>
    {
        await run(token);
        return new Outcome("done", "Done.");
    });

    private Route[] OfFaults(IFaultControl faults)
    {
        return
        [
            OfNode("kill", "Crashes a node.", (node, cluster) => Simple(
                $"{node} crashes, without a flush. {Without(node, cluster)}", token => faults.KillAsync(node, token))),
            OfNode("isolate", "Cuts a node off from the others.", (node, cluster) => Simple(
                $"{node} runs on, but reaches no other node. {Without(node, cluster)}",
                token => faults.IsolateAsync(node, token))),
            OfNode("start", "Starts a node that was killed.", (node, _) => Simple(
                $"{node} starts with its data, and catches up.", token => faults.StartAsync(node, token))),
            Of<EmptyBody>("heal", "Ends every isolation.",
                (_, _) => Simple("All nodes reach each other again, and catch up.", faults.HealAsync)),
        ];

        Route OfNode(string name, string summary, Func<NodeName, ClusterPicture, Plan> plan) =>
            Of<NodeBody>(name, summary, (body, cluster) => plan(NodeOf(body.Node, cluster), cluster));
    }

    private Route OfSwitch(string name, string summary, Func<StandbyControl, CancellationToken, Task<string>> plan,
        Func<StandbyControl, CancellationToken, Task<string>> run, params Parameter[] options) => OfAsked<EmptyBody>(name, summary, async (_, call) =>
    {
        var control = new StandbyControl(backend.Records, TimeProvider.System)
        {
            Caller = $"{call.Context.User.Identity?.Name ?? "an HTTP client"} at {call.Context.Connection.RemoteIpAddress}",
            ChoosesHistory = call.Flag(ThisHistory),
        };
        return new Plan(await plan(control, call.Token),
            async (_, token) => new Outcome("done", await run(control, token)))
        {
            Audited = new(name, AuditedAction.Cluster),
        };
    }, options);

    private Route Of<T>(string name, string summary, Func<T, ClusterPicture, Plan> makePlan) =>
        OfAsked<T>(name, summary, async (body, call) => makePlan(body, await PictureAsync(call)));

    private Route OfAsked<T>(string name, string summary, Func<T, Call, Task<Plan>> makePlan, params Parameter[] options) =>
        new("POST", $"/v1/actions/{name}", Right.Admin, summary, async call =>
        {
            Plan plan = await makePlan(await call.ReadJsonAsync<T>(), call);
            Outcome outcome = new("planned", plan.Text);
            if (!call.Flag("dryRun"))
            {
                call.Audited = plan.Audited;
                outcome = await plan.RunAsync(call.Flag("repeat"), call.Token);
                call.Audited?.Outcome = outcome.Status;
            }
            if (outcome.Status == "done") watch.Forget();
            if (outcome.Status is "under-way" or "requested") call.Response.StatusCode = StatusCodes.Status202Accepted;
            await call.AnswerAsync(outcome);
        })
        {
            Query =
            [
                new("dryRun", "Whether only to say what would be done.", "boolean"),
                new("repeat",
                    "Set this to follow an action that is under way, or whose outcome is unknown.", "boolean"),
                .. options,
            ],
            Body = typeof(T),
            Answer = typeof(Outcome),
            MayContinue = true,
        };

    private async Task<ClusterPicture> PictureAsync(Call call)
    {
        try
        {
            return await watch.GetAsync(call.Token);
        }
        catch (UnavailableException failure) when (call.Flag("repeat"))
        {
            // The first request may still be at work.
            throw new OutcomeUnknownException(failure.Message, failure);
        }
    }

    private Plan Split(SplitBody body, ClusterPicture cluster)
    {
        byte[] key = Wire.Bytes("key", body.Key, body.KeyBase64) is [_, ..] given
            ? given
            : throw Refusal.BadArgument("A split needs the first key of the new group.");
        GroupStatus? owner = cluster.Status.Groups.FirstOrDefault(g => new KeyRange(g.Start, g.End).Contains(key));
        bool isBoundary = owner is null || owner.Start.Span.SequenceEqual(key);
        if (!isBoundary && body.Group is { } meant && GroupOf(meant) != owner!.Group)
            throw new Refusal(409, "Refused", $"This key belongs to {owner.Group}, not to {GroupOf(meant)}.");
        return ByController(isBoundary
            ? "A group begins at this key already, so nothing changes."
            : $"{SizeOf(owner!.Group, cluster)} keeps the keys before this one, and a new group on the same nodes gets "
                + "the rest. Requests continue meanwhile.", new SplitRequest(key));
    }

    private Plan Merge(MergeBody body, ClusterPicture cluster) => ByController(
        $"{SizeOf(GroupOf(body.Left), cluster)} and {SizeOf(GroupOf(body.Right), cluster)} become one group, and the "
        + "larger one stays. Writes to the smaller one wait meanwhile.",
        new MergeGroupsRequest(GroupOf(body.Left), GroupOf(body.Right)));

    private Plan Move(MoveBody body, ClusterPicture cluster) => ByController(
        $"{SizeOf(GroupOf(body.Group), cluster)} is copied to {body.To}. Once that replica votes, the one on "
        + $"{body.From} is deleted. Requests continue meanwhile.",
        new MoveReplicaRequest(GroupOf(body.Group), NodeOf(body.From, cluster), NodeOf(body.To, cluster)));

    private Plan Transfer(TransferBody body, ClusterPicture cluster) => ByController(
        $"The replica on {body.Node} becomes the leader of {GroupOf(body.Group)}, whose writes wait for a moment. "
        + "While balancing is on, the cluster may choose another leader later.",
        new TransferLeaderRequest(GroupOf(body.Group), NodeOf(body.Node, cluster)));

    private Plan Grow(GrowBody body, ClusterPicture cluster) => body.Groups is < 1 or > GroupLimits.MaxGroups
        ? throw Refusal.BadArgument($"A store has 1 to {GroupLimits.MaxGroups} groups.")
        : ByController(body.Groups <= cluster.Status.Groups.Count
            ? $"There are {cluster.Status.Groups.Count} groups already, so nothing changes."
            : $"The groups with the most load and data are divided, until there are {body.Groups} instead of "
                + $"{cluster.Status.Groups.Count}. Requests continue meanwhile.", new GrowGroupsRequest(body.Groups));

    private Plan Drain(NodeBody body, ClusterPicture cluster, bool undo)
    {
        NodeName node = NodeOf(body.Node, cluster);
        return ByController(undo
            ? $"{node} may get replicas again."
            : cluster.WhyNoDrain(node)
                ?? $"The {cluster.Status.Replicas.Count(replica => replica.Node == node)} replicas of {node} move to other "
                + "nodes, which must have room for them. It stays in the cluster, and gets no new ones.",
            new DrainNodeRequest(node, undo));
    }

    private Plan BackUp(ClusterPicture cluster) => !(backend.Backups?.IsScheduled ?? cluster.Backups is not null)
        ? throw new Refusal(409, "Refused", "No backups are scheduled. Set OrleansRaft:Backup:To, or use /v1/backup.")
        : new Plan($"A silo writes a backup to {cluster.Backups?.Place ?? "the usual destination"}, and reads it back. "
            + "Writes pause for a moment at its start.", async (_, token) =>
        {
            await BackupRecords.Wish.WriteAsync(backend.Store, new BackupWish(Guid.NewGuid()), token);
            return new Outcome("requested", "A silo begins the backup within ten seconds.");
        })
        { Audited = new("backup", AuditedAction.AllKeys) };

    private static Plan FinishMove(StorageBody body, Call call) => Simple(
        $"No silo reads a state of the storage '{body.Storage}' from its former provider any more. "
        + "This cannot be undone.",
        token => new ClusterOperations(call, token).FinishMoveAsync(
            new MoveKeys(ProviderKeys.PartOrSelf(body.Service), ProviderKeys.PartOrSelf(body.Storage))));

    private Plan Resend(LetterBody body) => new("The event goes to its subscriber again, after the stream's later events. "
        + "It stays a dead letter until the subscriber has taken it.", async (_, token) =>
        await LettersOf(body).SendAsync(body.Id, toAll: false, token)
            ? new Outcome("requested", "The event is queued again. It leaves the list once the subscriber has taken it.")
            : throw NoLetter())
    { Audited = AuditedAction.OfLetter("resend", body.Provider, body.Id) };

    private Plan Discard(LetterBody body) => Simple(
        "The dead letter is deleted, and can never be sent again. This cannot be undone.", async token =>
        {
            if (!await LettersOf(body).DeleteAsync(body.Id, isSettled: false, token)) throw NoLetter();
        }) with
    { Audited = AuditedAction.OfLetter("discard", body.Provider, body.Id) };

    private Plan Resend(DeadCallBody body) => new(
        "The call goes to its target again. If that refuses it again, it comes back as a new dead letter.",
        async (_, token) => await new CallInspector(backend.Store).ResendAsync(body.Service, body.Id, token)
            ? new Outcome("requested", "The call waits again, and a silo delivers it within seconds.")
            : throw NoLetter())
    { Audited = AuditedAction.OfCall("resend", body.Id) };

    private Plan Discard(DeadCallBody body) => Simple(
        "The call is deleted, and its sender is not told. This cannot be undone.", async token =>
        {
            if (!await new CallInspector(backend.Store).DiscardAsync(body.Service, body.Id, token)) throw NoLetter();
        }) with
    { Audited = AuditedAction.OfCall("discard", body.Id) };

    private ResentLetters LettersOf(LetterBody body) =>
        new(backend.Store, new StreamKeys(body.Service, body.Provider).Queue(body.Queue));

    private Plan ByController(string text, AdministrationRequest request) => new(text, async (repeats, token) =>
    {
        try
        {
            AdministrationAnswer answer =
                await ClusterOperations.AskAsync(backend.Administration, request with { IsRepeat = repeats }, token);
            return new Outcome(answer.Status == AdministrationStatus.Done ? "done" : "under-way", answer.Text);
        }
        catch (UnavailableException failure)
        {
            // The controller may have taken the request without answering.
            throw new OutcomeUnknownException(failure.Message, failure);
        }
    });

    private sealed record Plan(string Text, Func<bool, CancellationToken, Task<Outcome>> RunAsync)
    {
        /// <summary>Null if an operation makes the record, or if the silo logs the request by itself.</summary>
        public AuditedAction? Audited { get; init; }
    }

    /// <param name="Status"><c>planned</c>, <c>requested</c>, <c>under-way</c> or <c>done</c>.</param>
    private sealed record Outcome(string Status, string Text);

    private sealed record LetterBody(string Service, string Provider, int Queue, string Id);

    private sealed record DeadCallBody(string Service, string Id);

    private sealed record StorageBody(string Storage, string Service);

    /// <param name="Group">If given, the key must be one of its keys.</param>
    private sealed record SplitBody(string? Key = null, string? KeyBase64 = null, string? Group = null);

    private sealed record MergeBody(string Left, string Right);

    private sealed record MoveBody(string Group, string From, string To);

    private sealed record TransferBody(string Group, string Node);

    /// <param name="Groups">How many there should be in all, so that a repeated request adds no further ones.</param>
    private sealed record GrowBody(int Groups);

    private sealed record NodeBody(string Node);

    private sealed record EmptyBody;
}
