using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Application.Tests;

/// <summary>A plain interface, whose methods the grain interface inherits.</summary>
public interface IScripted
{
    [Atomic]
    Task<Reply> RunAtomic(Script script, CancellationToken token);

    Task<Reply> RunPlain(Script script, CancellationToken token);
}

public interface IScriptedGrain : IScripted, IGrainWithStringKey
{
    /// <summary>Activates the grain, and returns after all calls that have reached it before.</summary>
    Task Ping();

    [Atomic]
    Task CountRefusal();

    Task Deactivate();

    Task StartTimer(string script);

    Task StartReminder(string script);

    Task Subscribe(string script);

    Task Unsubscribe(string script);
}

public interface IScriptedGrain<TLedger> : IScriptedGrain;

public interface ICollectingGrain<TLedger> : IScriptedGrain;

[GrainType("scripted`1")]
internal sealed class BareGrain<TLedger>(
    [PersistentState("ledger")] IPersistentState<TLedger> ledger,
    [PersistentState("points", Names.PointStorage)] IPersistentState<Counter> points,
    IKeyValueStore store,
    Observations observed)
    : ScriptedGrain<TLedger>(ledger, points, lines: null, store, observed), IScriptedGrain<TLedger>
    where TLedger : Ledger;

/// <summary>A collection changes every commit of its grain, so only some applications have one.</summary>
[GrainType("collecting`1")]
internal sealed class CollectingGrain<TLedger>(
    [PersistentState("ledger")] IPersistentState<TLedger> ledger,
    [PersistentState("points", Names.PointStorage)] IPersistentState<Counter> points,
    [PersistentDictionary(Lines.Name)] IPersistentDictionary<int, int> lines,
    IKeyValueStore store,
    Observations observed) : ScriptedGrain<TLedger>(ledger, points, lines, store, observed), ICollectingGrain<TLedger>
    where TLedger : Ledger;

/// <summary>An account that does what its scripts say.</summary>
internal abstract class ScriptedGrain<TLedger>(IPersistentState<TLedger> ledger, IPersistentState<Counter> points,
    IPersistentDictionary<int, int>? lines, IKeyValueStore store, Observations observed)
    : Grain, IScriptedGrain, IRemindable
    where TLedger : Ledger
{
    public static readonly TimeSpan ReminderPeriod = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan s_day = TimeSpan.FromDays(1);

    private string Key => this.GetPrimaryKeyString();

    public Task<Reply> RunAtomic(Script script, CancellationToken token) => FollowAsync(script, token);

    public async Task<Reply> RunPlain(Script script, CancellationToken token)
    {
        try
        {
            return await FollowAsync(script, token);
        }
        catch (Exception)
        {
            // The manual's way to drop the changes of a failed call.
            await ledger.ReadStateAsync(CancellationToken.None);
            await points.ReadStateAsync(CancellationToken.None);
            throw;
        }
    }

    public Task Ping() => Task.CompletedTask;

    public Task CountRefusal()
    {
        if (AtomicCall.Refusal?.Message == Names.NotEnough)
            this.StageKeys(store.Transaction().Increment(Names.RefusalsOf(Key)));
        return Task.CompletedTask;
    }

    public Task Deactivate()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task StartTimer(string script)
    {
        this.RegisterGrainTimer(() => HandleAsync(script), TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        return Task.CompletedTask;
    }

    public Task StartReminder(string script) => this.RegisterOrUpdateReminder(script, TimeSpan.Zero, ReminderPeriod);

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        if (await this.GetReminder(reminderName) is not { } reminder) return;
        await this.UnregisterReminder(reminder);
        await HandleAsync(reminderName);
    }

    public Task Subscribe(string script) => StreamOf("scripts", script).SubscribeAsync((id, _) => HandleAsync(id));

    public async Task Unsubscribe(string script)
    {
        IAsyncStream<string> stream = StreamOf("scripts", script);
        foreach (StreamSubscriptionHandle<string> handle in await stream.GetAllSubscriptionHandles())
            await handle.UnsubscribeAsync();
    }

    private Task HandleAsync(string script) => observed.Runs[script].HandleOnceAsync(
        found => this.RunAtomicAsync(() => RunAtomic(found, CancellationToken.None)));

    private async Task<Reply> FollowAsync(Script script, CancellationToken token)
    {
        ScriptRun run = observed.Runs[script.Id];
        run.CountStart();
        Change(script);
        Stage(script);
        string seen = lines is null ? "" : await Lines.ReadAsync(lines);
        if (script.TriedTickets > 0)
            await this.TryStageIncrementAsync(Names.StockOf(Key), -script.TriedTickets, min: 0);
        if (script.CallsTally)
            await AtomicCall.Named($"{AtomicCall.Id}/tally", () => GrainFactory.GetGrain<ITally>(Key).Add());
        await run.MeetFaultsAsync(token);
        if (ledger.State.Balance < 0) throw new InvalidOperationException(Names.NotEnough);
        if (script.Clears) await ledger.ClearStateAsync(CancellationToken.None);
        else if (script is { Writes: true, Points: 0 }) await ledger.WriteStateAsync(CancellationToken.None);
        else if (script.Writes) await this.WriteStatesAsync(ledger, points);
        return new Reply(ledger.State.Balance, points.State.Value, seen);
    }

    private void Change(Script script)
    {
        TLedger state = ledger.State;
        state.Balance = (script.Balance ?? state.Balance) + script.Amount;
        if (script.TextLength is { } length) state.Text = Facts.TextOf(length);
        state.Tag = script.Tag ?? state.Tag;
        state.Email = script.Email ?? state.Email;
        state.Life = script.Life ?? state.Life;
        points.State.Value += script.Points;
        if (lines is not null) Lines.Follow(script.Edits, lines.Set, lines.Remove, lines.Clear);
    }

    private void Stage(Script script)
    {
        if (script.StagesKeys)
        {
            this.StageKeys(store.Transaction()
                .Put(Names.LastOf(Key), script.Id).Increment(Names.CountOf(Key)).Increment(Names.TotalOf(Key)));
        }
        if (script.Tickets > 0)
            this.StageKeys(store.Transaction().IncrementWithin(Names.StockOf(Key), -script.Tickets, min: 0));
        IReceiver receiver = GrainFactory.GetGrain<IReceiver>(Names.ReceiverOf(Key));
        if (script.StagesRefusedCall)
        {
            this.StageCall(receiver, other => other.Receive(Key, script, refuses: true),
                ifRefused: (IScriptedGrain self) => self.CountRefusal());
        }
        if (script.StagesCall) this.StageCall(receiver, other => other.Receive(Key, script, refuses: false));
        if (script.StagesEvent) this.StageEvent(StreamOf(Names.Events, Key), script.Id, ledger);
        if (script.Reminder is not { } reminder) return;
        if (script.RemovesReminder) this.StageReminderRemoval(reminder);
        else this.StageReminder(reminder, s_day, s_day);
    }

    private IAsyncStream<string> StreamOf(string space, string key) =>
        this.GetStreamProvider(Names.Streams).GetStream<string>(space, key);
}
