using Orleans.Raft.Grains.Interfaces;
using Orleans.Streams;

namespace Orleans.Raft.Application.Tests;

/// <summary>One script, how it is started, and by whom.</summary>
/// <param name="Way">One of <see cref="Features.Ways"/>.</param>
internal sealed record Step(Script Script, Feature Way, Feature Caller)
{
    /// <summary>Null unless the call is named, and has a lifetime.</summary>
    public NamedCall? Name { get; init; }

    public override string ToString() => $"{Way} from {Caller}: {Script}";
}

/// <summary>Starts the scripts of one account, and logs how they end.</summary>
internal sealed class ScriptCaller(ClosedSilos silos, LedgerClass ledger, string account, Action<string> log)
{
    public IScriptedGrain GrainOf(Feature caller) =>
        ledger.GetGrain(silos.ServicesOf(caller).Get<IGrainFactory>(), account);

    /// <summary>Tells the grains which faults the script meets. Call it once, before the script's first call.</summary>
    public ScriptRun Prepare(Script script, ScriptRun? faults = null) =>
        silos.Observed.Runs[script.Id] = faults ?? new ScriptRun(script);

    public async Task<Outcome> CallAsync(Step step, CancellationToken token = default)
    {
        log($"{step}");
        Outcome outcome = await Outcome.OfAsync(StartAsync(step, token));
        log($"{step.Script.Id} has ended: {outcome}");
        return outcome;
    }

    private Task<Reply> StartAsync(Step step, CancellationToken token)
    {
        IScriptedGrain grain = GrainOf(step.Caller);
        return step.Way switch
        {
            Feature.PlainCalls => grain.RunPlain(step.Script, token),
            Feature.AtomicCalls => grain.RunAtomic(step.Script, token),
            Feature.NamedCalls when step.Name is { } name =>
                AtomicCall.Named(name, () => grain.RunAtomic(step.Script, token)),
            Feature.NamedCalls => AtomicCall.Named(step.Script.Id, () => grain.RunAtomic(step.Script, token)),
            Feature.TimerHandlers => AwaitHandlerAsync(step.Script.Id, grain.StartTimer),
            Feature.ReminderHandlers => AwaitHandlerAsync(step.Script.Id, grain.StartReminder),
            Feature.StreamHandlers => PublishAsync(grain, step.Script.Id),
            _ => throw new ArgumentException($"{step.Way} is no way to start a script.", nameof(step)),
        };
    }

    private async Task<Reply> AwaitHandlerAsync(string script, Func<string, Task> start)
    {
        await start(script);
        return await silos.Observed.Runs[script].Handled;
    }

    private async Task<Reply> PublishAsync(IScriptedGrain grain, string script)
    {
        IAsyncStream<string> stream =
            silos.Silo.Get<IClusterClient>().GetStreamProvider(Names.Streams).GetStream<string>("scripts", script);
        await grain.Subscribe(script);
        try
        {
            return await AwaitHandlerAsync(script, id => stream.OnNextAsync(id));
        }
        finally
        {
            await grain.Unsubscribe(script);
        }
    }
}
