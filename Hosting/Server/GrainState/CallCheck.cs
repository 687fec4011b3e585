using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Refuses the start of a build that could not run a staged call which waits, or is a dead letter.</summary>
/// <remarks>
/// This reads the calls themselves, so a method may go once none waits for it. The classes of their arguments are
/// compared like those of events.
/// </remarks>
internal sealed partial class CallCheck(SiloStates states, SiloCalls calls, GrainClasses classes, AtomicTypes types,
    ILogger<CallCheck> logger, IConfiguration? configuration = null)
{
    /// <summary>The value of <c>AcceptChanges</c> that lets the build start. The calls then keep waiting.</summary>
    public const string Acceptance = "staged-calls";

    /// <summary>A large backlog must not delay the start for long.</summary>
    private const int MaxCalls = 100_000;

    private const int MaxProblems = 5;

    /// <exception cref="OrleansConfigurationException">The build could not run some call.</exception>
    public async Task CheckStartAsync(CancellationToken token)
    {
        if (TypeComparison.ReadAccepted(configuration).Contains(Acceptance)) return;
        try
        {
            string[] problems = await FindProblemsAsync(token).Distinct().Take(MaxProblems).ToArrayAsync(token);
            if (problems is []) return;
            throw new OrleansConfigurationException(
                $"Staged calls wait that this build could not run. {string.Join(' ', problems)} Keep the method and "
                + "its class until 'kv calls' and 'kv calls dead' show no such call. To rename a method, give it its "
                + "[Alias] in both builds. To delete the calls instead, run 'kv calls give-up' or 'kv calls discard' "
                + $"while the earlier build runs, or start once with {TypeComparison.Setting}={Acceptance}.");
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }
    }

    /// <summary>Says why this build could not run a call, or the report of its refusal.</summary>
    /// <param name="removed">From <see cref="AtomicTypes.FindRemoved"/>.</param>
    public IEnumerable<(string Method, string Problem)> FindProblems(StagedCall call, HashSet<string> removed)
    {
        if (FindProblem(call.Target, call.Body, removed) is { } problem) yield return (call.Body.Method, problem);
        if (call.IfRefused is { } report && FindProblem(call.Sender, report, removed) is { } ofReport)
            yield return (report.Method, ofReport);
    }

    private async IAsyncEnumerable<string> FindProblemsAsync([EnumeratorCancellation] CancellationToken token)
    {
        IKeyValueStore store = states.Rows.Store;
        var search = new CallSearch(store, calls.Keys, Consistency.Linearizable);
        IAsyncEnumerable<StagedCall> waiting = search.ListAsync(token).Select(one => one.Call).Take(MaxCalls);
        IAsyncEnumerable<StagedCall> dead = new DeadCalls(store, calls.Keys, states.Runtime).ListAsync(token)
            .Where(letter => letter.DamagedId is null).Select(letter => letter.Call).Take(MaxCalls);
        HashSet<string>? removed = null;
        await foreach (StagedCall call in waiting.Concat(dead))
        {
            removed ??= types.FindRemoved(await types.ReadAsync(token));
            foreach ((_, string problem) in FindProblems(call, removed)) yield return problem;
        }
    }

    private string? FindProblem(GrainName grain, CallBody body, HashSet<string> removed)
    {
        GrainType type = SiloCalls.IdOf(grain).Type;
        if (classes.Find(type) is not { } hosted)
        {
            GrainType declared = GenericGrainType.TryParse(type, out GenericGrainType generic)
                ? generic.GetUnconstructedGrainType().GrainType
                : type;
            return removed.Contains(ProviderKeys.Part(declared.AsSpan()))
                ? $"It has no grain class of the type '{type}', for {body.Method}."
                : null;
        }
        try
        {
            calls.Read(body, hosted).Dispose();
            return null;
        }
        catch (InvalidOperationException problem)
        {
            return problem.Message;
        }
    }

    [LoggerMessage(515, LogLevel.Information, "This silo has not checked whether it can run the waiting staged calls. "
        + "A call that it cannot run keeps waiting. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
