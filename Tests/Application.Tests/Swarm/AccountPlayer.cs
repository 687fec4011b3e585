using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Application.Tests;

/// <summary>
/// Plays one account's steps, each with at most one fault, and compares their outcomes with the model.
/// </summary>
internal sealed class AccountPlayer(
    ClosedSilos silos, LedgerClass ledger, Account account, Switches switches, string prefix, Action<string> log)
{
    private readonly ScriptDrawer _scripts = new(switches, account, prefix);
    private readonly ScriptCaller _caller = new(silos, ledger, account.Key, log);

    public Account Account => account;

    public Switches Switches => switches;

    public Task PlayAsync()
    {
        if (switches.Draw(Feature.Queues, 0.1)) return PlayQueueAsync();
        if (switches.Draw(Feature.DuplicateActivations, 0.2)) return PlayOutdatedAsync();
        if (switches.Draw(Feature.LostReplies, 0.2)) return PlayLostReplyAsync();
        if (switches.Draw(Feature.Outages, 0.2)) return PlayOutageAsync();
        if (switches.Draw(Feature.Cancellations, 0.2)) return PlayCancellationAsync();
        return PlayUndisturbedAsync();
    }

    /// <summary>Runs a script that the test needs, whatever features are on.</summary>
    public Task RunAsync(Func<Script, Script> describe)
    {
        var step = new Step(describe(_scripts.Empty()) with { Writes = true }, Feature.PlainCalls, Feature.SiloCaller);
        _caller.Prepare(step.Script);
        return RequireModelAsync(step);
    }

    /// <returns>What must follow once the disks have room again.</returns>
    public async Task<Func<Task>> PlayOnFullDisksAsync()
    {
        // Reminders and streams cannot start a script without a write.
        Step step = DrawStep([.. Features.Calls, Feature.TimerHandlers], _scripts.Deposit);
        ScriptRun run = _caller.Prepare(step.Script);
        Require(Ending.DiskFull, await _caller.CallAsync(step), step);
        Assert.True(run.Starts <= 1, $"{step.Script.Id} has run {run.Starts} times.");
        return () => step.Way == Feature.NamedCalls ? RequireModelAsync(step) : Task.CompletedTask;
    }

    /// <summary>Only atomic calls promise an answer while a silo stops.</summary>
    public async Task PlayDuringAsync(Task restart)
    {
        // The number of these steps depends on the machine, so the drawing of later ones does too.
        for (int steps = 0; steps < 100 && !restart.IsCompleted; steps++)
        {
            Step step = DrawStep([Feature.AtomicCalls, Feature.NamedCalls], _scripts.Deposit);
            _caller.Prepare(step.Script);
            await RequireModelAsync(step);
        }
    }

    private async Task PlayUndisturbedAsync()
    {
        Step step = DrawStep(Features.Ways, _scripts.Any);
        _caller.Prepare(step.Script);
        if (switches.Draw(Feature.Deactivations, 0.4)) await _caller.GrainOf(step.Caller).Deactivate();
        if (switches.Draw(Feature.ReadToken, 0.2))
        {
            Step ofReader = step with { Way = switches.DrawOne(Features.Calls), Caller = Feature.ReadToken };
            Require(Ending.AccessDenied, await _caller.CallAsync(ofReader), step);
        }
        Outcome outcome = await RequireModelAsync(step);
        if (step.Way == Feature.NamedCalls) await RequireNameIsSettledAsync(step, outcome);
    }

    private async Task PlayOutdatedAsync()
    {
        Step step = DrawStep(Features.Ways, _scripts.ForOutdated);
        _caller.Prepare(step.Script);
        await _caller.GrainOf(step.Caller).Ping();
        // An ordinary method learns only of changes to the states that it writes.
        bool changesPoints = step.Way != Feature.PlainCalls && switches.Draw(Feature.SecondState);
        bool noticesLines = step.Way != Feature.PlainCalls || step.Script.Edits is not null;
        if (noticesLines && switches.Draw(Feature.Collections)) await ClearLinesFromOutsideAsync();
        else await ChangeFromOutsideAsync(changesPoints);

        Outcome outcome = await _caller.CallAsync(step);
        bool isRepeatedByCaller = step.Way is Feature.AtomicCalls or Feature.NamedCalls;
        if (isRepeatedByCaller || outcome.Ending != Ending.Outdated) RequireModel(step, outcome);
    }

    private async Task ClearLinesFromOutsideAsync()
    {
        log($"a duplicate activation of {account.Key} clears its collection");
        StateRows rows = silos.Silo.Get<SiloStates>().Rows;
        await new CollectionBrowser(rows.Store)
            .EraseAsync(rows.Service, account.StoredType, account.StoredKey, default);
        account.Apply(new Script("outside") { Edits = Lines.Clear });
    }

    private async Task ChangeFromOutsideAsync(bool changesPoints)
    {
        const int Amount = 20;
        log($"a duplicate activation of {account.Key} adds {Amount} to its {(changesPoints ? "points" : "balance")}");
        if (!changesPoints)
        {
            await ledger.AddFromOutsideAsync(silos.Silo, account.Id, Amount);
            account.Apply(new Script("outside") { Amount = Amount });
            return;
        }
        IGrainStorage storage = silos.Silo.GetRequiredKeyedService<IGrainStorage>(Names.PointStorage);
        var points = new GrainState<Counter>(new());
        await storage.ReadStateAsync("points", account.Id, points);
        points.State!.Value += Amount;
        await storage.WriteStateAsync("points", account.Id, points);
        account.Apply(new Script("outside") { Points = Amount });
    }

    private async Task PlayLostReplyAsync()
    {
        Step step = DrawStep(Features.Calls, _scripts.Any);
        _caller.Prepare(step.Script, new ScriptRun(step.Script) { LosesReply = true });
        Outcome outcome = await _caller.CallAsync(step);
        Outcome expected = account.Apply(step.Script);
        Auditor.Same(step.Way == Feature.PlainCalls ? new Outcome(Ending.Unknown) : expected, outcome, $"{step}");
    }

    private async Task PlayOutageAsync()
    {
        Step step = DrawStep(Features.Ways, _scripts.Any);
        _caller.Prepare(step.Script, new ScriptRun(step.Script) { MeetsOutage = true });
        Require(Ending.Outage, await _caller.CallAsync(step), step);
        if (step.Way == Feature.NamedCalls) await RequireModelAsync(step);
    }

    private async Task PlayCancellationAsync()
    {
        Step step = DrawStep(Features.Calls, _scripts.Any);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        bool obeys = switches.Random.Next(2) == 0;
        ScriptRun run = _caller.Prepare(step.Script, new(step.Script) { Gate = gate.Task, ObeysCancellation = obeys });
        // Orleans can lose the cancellation of a request that it has forwarded after a stale directory entry.
        await _caller.GrainOf(step.Caller).Ping();
        using var cancellation = new CancellationTokenSource();
        Task<Outcome> call = _caller.CallAsync(step, cancellation.Token);
        await Task.WhenAny(run.Arrived, call);
        await cancellation.CancelAsync();
        Require(Ending.Unknown, await call, step);

        if (!obeys) gate.SetResult();
        await _caller.GrainOf(step.Caller).Ping();
        if (step.Way == Feature.NamedCalls) await RequireModelAsync(step);
        else if (!obeys) account.Apply(step.Script);
    }

    /// <summary>Holds a call until the callers of those behind it have become impatient.</summary>
    private async Task PlayQueueAsync()
    {
        Step first = DrawStep([Feature.AtomicCalls, Feature.NamedCalls], _scripts.Deposit);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ScriptRun holder = _caller.Prepare(first.Script, new(first.Script) { Gate = gate.Task });
        Task<Outcome> held = _caller.CallAsync(first);
        await Task.WhenAny(holder.Arrived, held);

        // A caller has 16 slots for the receipts of one grain.
        int depth = account.Stored.Ledger?.TextLength > 200_000 ? 3 : switches.Random.Next(2, 40);
        Step[] steps = [first, .. Enumerable.Range(0, depth).Select(_ => DrawStep(Features.Calls, DrawQueued))];
        ScriptRun[] runs = [holder, .. steps.Skip(1).Select(step => _caller.Prepare(step.Script))];
        int inquiries = silos.Observed.Inquiries.GetValueOrDefault(account.Id);
        Task<Outcome>[] calls = [held, .. steps.Skip(1).Select(step => _caller.CallAsync(step))];
        await Wait.UntilAsync(() =>
            silos.Observed.Inquiries.GetValueOrDefault(account.Id) > inquiries || held.IsCompleted);
        gate.SetResult();

        // Deposits raise the balance, so it tells their order. A call that changes nothing follows its deposit.
        IEnumerable<(Step, Outcome)> inOrder = steps.Zip(await Task.WhenAll(calls))
            .OrderBy(ended => ended.Second.Reply?.Balance).ThenByDescending(ended => ended.First.Script.Amount);
        foreach ((Step step, Outcome outcome) in inOrder) RequireModel(step, outcome);
        // A slow reply leads to a repeat. Only a call that has stored something has a receipt to answer it.
        IEnumerable<(Step Step, ScriptRun Run)> deposits = steps.Zip(runs).Where(one => one.First.Script.Amount > 0);
        foreach ((Step step, ScriptRun run) in deposits)
            Assert.True(run.Starts == 1, $"{step.Script} has run {run.Starts} times.");
    }

    /// <summary>The outcomes of these scripts tell in which order they have run.</summary>
    private Script DrawQueued(Feature way)
    {
        if (switches.Draw(Feature.Exceptions, 0.2)) return _scripts.Deposit(way) with { Amount = -1_000_000 };
        bool reads = switches.Random.Next(5) == 0 && way != Feature.PlainCalls;
        return reads ? _scripts.Empty() : _scripts.Deposit(way);
    }

    /// <summary>Another caller gets the same outcome for equal arguments, and a refusal for others.</summary>
    private async Task RequireNameIsSettledAsync(Step step, Outcome outcome)
    {
        Step repeat = step with
        {
            Caller = switches.DrawOne(Features.Callers),
            Script = step.Script with { Memo = new() { ["ink"] = 2.00m, ["pen"] = 10.5m } },
        };
        Assert.False(step.Name is { IsReplay: true }, $"{step} was told of a replay.");
        Auditor.Same(outcome, await _caller.CallAsync(repeat), $"the repeat of {step}");
        Assert.False(step.Name is { IsReplay: false }, $"The repeat of {step} was not told of its replay.");
        Step reuse = repeat with { Script = repeat.Script with { Memo = new() { ["ink"] = 10.5m, ["pen"] = 2 } } };
        Require(Ending.NameReused, await _caller.CallAsync(reuse), reuse);
    }

    private Step DrawStep(Feature[] ways, Func<Feature, Script> draw)
    {
        Feature way = switches.DrawOne(ways);
        Script script = draw(way);
        // The method calls the tally before it meets any fault or refusal, so that call always counts.
        if (script.CallsTally) account.Tally++;
        if (way == Feature.NamedCalls) script = script with { Memo = new() { ["pen"] = 10.50m, ["ink"] = 2 } };
        bool hasLifetime = way == Feature.NamedCalls && switches.Draw(Feature.NameLifetimes, 0.7);
        return new Step(script, way, switches.DrawOne(Features.Callers))
        {
            Name = hasLifetime ? new NamedCall(script.Id) { Lifetime = TimeSpan.FromHours(1) } : null,
        };
    }

    private async Task<Outcome> RequireModelAsync(Step step)
    {
        Outcome outcome = await _caller.CallAsync(step);
        RequireModel(step, outcome);
        return outcome;
    }

    private void RequireModel(Step step, Outcome outcome) =>
        Auditor.Same(account.Apply(step.Script), outcome, $"{step}");

    private static void Require(Ending ending, Outcome outcome, Step step) =>
        Auditor.Same(new Outcome(ending), outcome, $"{step}");
}
