using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Serves a <see cref="RecoverRequest"/>: it collects the surveys of all nodes that are left, and sends the
/// orders of the next step. Thread-safe.</summary>
internal sealed class RecoveryConductor(StoreNode node, RecoveryAgent agent, StoreNodeOptions options)
{
    private static readonly TimeSpan SurveyLimit = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a request waits for its step. This is shorter than the client's limit for one attempt.
    /// </summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromMilliseconds(300);

    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, TaskCompletionSource<NodeSurvey?>> _calls = [];

    // A step that was still running when its request had to be answered. The client's retry gets the result.
    private (RecoverRequest Request, Task<AdministrationAnswer?> Answer, TimeSpan At)? _slow;

    /// <summary>A node counts as lost when it, or its storage, has been unheard for this long.</summary>
    public TimeSpan LostAfter => options.Controller!.Placement.SuspectAfter;

    public async Task<AdministrationAnswer> ServeAsync(RecoverRequest request)
    {
        Task<AdministrationAnswer?>? step;
        lock (_lock)
        {
            step = _slow is { } slow && slow.Request == request && node.Now - slow.At < SurveyLimit ? slow.Answer
                : null;
            _slow = null;
        }
        step ??= StepAsync(request);
        if (await Attempt.WithinAsync(step, null, AnswerLimit, options.Time) is { } answer) return answer;
        lock (_lock) _slow = (request with { IsRepeat = true }, step, node.Now);
        return UnderWay("asking the nodes what they hold");
    }

    /// <exception cref="JsonException">The body is malformed.</exception>
    public async Task TakeAsync(NodeName from, RecoveryMessage message)
    {
        if (message.IsSurvey)
        {
            NodeSurvey? survey = JsonSerializer.Deserialize(message.Body.Span, RecoveryJson.Default.NodeSurvey);
            lock (_lock) _calls.GetValueOrDefault(message.Call)?.TrySetResult(survey);
        }
        else if (message.Body.IsEmpty)
        {
            NodeSurvey survey = await agent.SurveyAsync();
            byte[] body = JsonSerializer.SerializeToUtf8Bytes(survey, RecoveryJson.Default.NodeSurvey);
            node.Control!.Send(from, new RecoveryMessage(message.Call, IsSurvey: true, body));
        }
        else if (JsonSerializer.Deserialize(message.Body.Span, RecoveryJson.Default.RecoveryOrder) is { } order)
        {
            await agent.ObeyAsync(order);
        }
    }

    private async Task<AdministrationAnswer?> StepAsync(RecoverRequest request)
    {
        NodeName[] others = [.. node.Directory.Nodes.Select(member => member.Name)
            .Where(name => name != node.Name && node.Liveness.UnheardFor(name) < LostAfter)];
        NodeName[] quiet = [.. others.Where(name => !node.Liveness.Hears(name))];
        if (quiet.Length > 0) return UnderWay($"waiting for {string.Join(", ", quiet)}");

        List<NodeSurvey> surveys = [];
        foreach ((NodeName name, Task<NodeSurvey?> asking) in others.Append(node.Name).Order()
            .Select(name => (name, AskAsync(name))).ToArray())
        {
            if (await asking is not { } survey) return UnderWay($"waiting for {name}");
            surveys.Add(survey);
        }
        if (WhyNotPlan(surveys) is { } obstacle) return obstacle;

        // If an earlier recovery was interrupted, only some nodes may know which nodes it expelled.
        var expelled = surveys.SelectMany(survey => survey.Expelled).ToHashSet();
        surveys.RemoveAll(survey => survey.Status == SurveyStatus.Lost || expelled.Contains(survey.Node));
        if (surveys.TrueForAll(survey => survey.Node.Name != node.Name))
            return Refused($"{node.Name} is itself lost. Stop it, and repeat this on another node.");
        RecoveryStep step =
            new RecoveryPlanner(new ClusterRemains(surveys), node.Ranges, request, options.Time.GetUtcNow()).Next();
        foreach (RecoveryOrder order in step.Orders)
        {
            byte[] body = JsonSerializer.SerializeToUtf8Bytes(order, RecoveryJson.Default.RecoveryOrder);
            node.Control!.Send(order.Node, new RecoveryMessage(Call: 0, IsSurvey: false, body));
        }
        return step.Answer;
    }

    private AdministrationAnswer? WhyNotPlan(List<NodeSurvey> surveys)
    {
        if (surveys.Find(one => one.Status == SurveyStatus.Refusing) is { } refusing) return Refused(refusing.Text);
        if (surveys.Find(one => one.Status == SurveyStatus.Busy) is { } busy) return UnderWay(busy.Text);
        FormationNode[] known = [.. surveys.SelectMany(survey => survey.Expelled.Append(survey.Node))];
        foreach (NodeSurvey survey in surveys)
        {
            if (survey.Heard.Except(known).ToArray() is [var alive, ..])
                return Refused($"{alive.Name} is not lost: {survey.Node.Name} hears it, although {node.Name} does " +
                    $"not. Fix the network, or repeat this on {survey.Node.Name}.");
        }
        return null;
    }

    private async Task<NodeSurvey?> AskAsync(NodeName name)
    {
        ulong call = node.NextRandom();
        var reply = new TaskCompletionSource<NodeSurvey?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock) _calls.Add(call, reply);
        node.Control!.Send(name, new RecoveryMessage(call, IsSurvey: false, default));
        NodeSurvey? survey = await Attempt.WithinAsync(reply.Task, null, SurveyLimit, options.Time);
        lock (_lock) _calls.Remove(call);
        return survey;
    }

    private static AdministrationAnswer UnderWay(string text) => new(AdministrationStatus.UnderWay, text);

    private static AdministrationAnswer Refused(string text) => new(AdministrationStatus.Refused, text);
}
