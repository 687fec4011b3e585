using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Transactions;

namespace Orleans.Raft.Server;

/// <summary>Sweeps the <see cref="EmptyRows"/> of each kind of states. That reads them all, so it is rare.</summary>
internal sealed class EmptyRowJob(SiloStates states) : StateJob("empty-rows", states)
{
    private static readonly TimeSpan SweepPeriod = TimeSpan.FromDays(30);

    private int _failedSweeps;

    public override async Task RunAsync(CancellationToken token)
    {
        if (Rows.Layout.Known != LayoutStage.Moved) return;
        // After a failure, the job's health must recover soon.
        Pause = TimeSpan.FromMinutes(1);
        foreach (string storage in States.Storages)
        {
            byte[] key = ProviderKeys.Encode(
                $"{StateDeadline.QueueOf(Rows.Service)}sweeps/{ProviderKeys.Part(storage)}");
            // The rows of 0.4.0 stay as long as those that this version writes.
            if (await Rows.Store.GetAsync(key, default, token) is not { } due)
                await PutDueAsync(key, RecordedChange.FeedRowLife, token);
            else if (RowFormat.Read(key, due, RowFormat.ReadTime) <= Rows.Runtime.Now
                && await TryAloneAsync(Name, holding => SweepAsync(storage, holding), token))
                await PutDueAsync(key, SweepPeriod, token);
        }
        Pause = TimeSpan.FromHours(1);
    }

    public async Task SweepAsync(string storage, CancellationToken token)
    {
        StateStore store = States.StoreOf(storage);
        if (!store.Options.DeleteStateOnClear) return;
        await States.Moves.RequireFinishedAsync(storage, token);
        // Each attempt reads all states again, so the pause doubles with each failure, up to 17 hours.
        Pause = TimeSpan.FromMinutes(1 << Math.Min(_failedSweeps++, 10));
        var filter = new StateFilter(Rows.Service, ProviderKeys.Part(storage));
        await foreach (StateKind kind in new StateBrowser(Rows.Store).KindsAsync(filter, token))
        {
            // The empty row of a transactional state keeps replaced activations from writing.
            string? stateClass = await States.Classes.ReadNoteAsync(kind, token)
                ?? (await States.Classes.FindAsync(kind, token))?.ToString();
            bool isPlain = stateClass?.Contains(nameof(TransactionalStateRecord<>), StringComparison.Ordinal) == false;
            if (MayFence()) continue;
            await new EmptyRows(Rows, async state => MayFence() || await CoversKeptRowAsync(state))
                .SweepAsync(kind, token);

            // A removed grain class has no activations, but it can come back during the sweep.
            bool MayFence() => stateClass is null ? !States.Classes.IsRemoved(kind) : !isPlain;
        }
        (_failedSweeps, Pause) = (0, TimeSpan.FromMinutes(1));

        async Task<bool> CoversKeptRowAsync(StateAddress state) => await store.Kept.HasAnyAsync(token)
            && (await States.FindIdAsync(state, token) is not (var grain, false)
                || ProviderKeys.TextOf(state.Kind.Name) is not { } name
                || await store.Kept.FindAsync(new(grain, name), token) is not null);
    }

    private Task<TransactionResult> PutDueAsync(byte[] key, TimeSpan after, CancellationToken token) =>
        Rows.Store.Transaction().UseReserve()
            .Put(key, RowFormat.Write(writer => writer.WriteTime(Rows.Runtime.Now + after))).CommitAsync(token);
}
