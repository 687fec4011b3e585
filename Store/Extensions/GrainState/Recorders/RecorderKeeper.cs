namespace Orleans.Raft.Extensions;

/// <summary>Adds, changes and stops the histories and feeds in a catalog. Each call ends with the guards written.</summary>
internal sealed class RecorderKeeper(StateRows rows)
{
    /// <summary>Adds recorders, or gives them these settings and more kinds.</summary>
    public Task AddAsync(Recorder[] wanted, string[] kinds, CancellationToken token) =>
        ChangeAndFinishAsync(catalog => wanted.Aggregate(catalog, (all, one) => Add(all, one, kinds)), token);

    /// <summary>Adds kinds to all recorders that a class has.</summary>
    public Task CoverAsync(string stateClass, string[] kinds, CancellationToken token) => ChangeAndFinishAsync(catalog =>
        catalog.Recorders.Where(one => one.Class == stateClass).Aggregate(catalog, (all, one) => Add(all, one, kinds)), token);

    /// <summary>Ends the recording. What it has stored stays for its time.</summary>
    public Task StopAsync(Recorder[] recorders, CancellationToken token) => rows.Catalog.ChangeAndKeepUpAsync(recorders,
        (catalog, recorder) => Array.Find(catalog.Recorders, recorder.IsSame) is { } stored
            ? catalog.Reguard(Array.ConvertAll(stored.Kinds, kind => kind.Prefix)) with
            {
                Recorders = Array.FindAll(catalog.Recorders, other => !stored.IsSame(other)),
            }
            : catalog, token);

    /// <summary>Makes feeds send all existing states again.</summary>
    public Task ResendAsync(Recorder[] feeds, CancellationToken token) => rows.Catalog.ChangeAndKeepUpAsync(feeds,
        (catalog, feed) => catalog.Reguard([]).ChangeKinds(
            (one, kind) => one.IsSame(feed) ? kind with { Epoch = catalog.Epoch + 1, SentThrough = "" } : kind), token);

    /// <summary>Writes the guards that are due, and notes from when the recording of their kinds is complete.</summary>
    /// <remarks>Only a silo may call this, because only a silo knows whether states still change in another provider.</remarks>
    public async Task<IndexCatalog> FinishAsync(CancellationToken token)
    {
        IndexCatalog guarded = await rows.Catalog.KeepUpAsync(token);
        if (rows.HaveArrived is { } haveArrived && !await haveArrived(token)) return guarded;
        DateTimeOffset now = rows.Runtime.Now;
        return await rows.Catalog.ChangeAsync(catalog => catalog.ChangeKinds(
            (_, kind) => kind.Since is null && kind.Epoch <= guarded.Epoch ? kind with { Since = now } : kind), token);
    }

    private static IndexCatalog Add(IndexCatalog catalog, Recorder wanted, string[] kinds)
    {
        Recorder? old = Array.Find(catalog.Recorders, wanted.IsSame);
        RecordedKind[] kept = old?.Kinds ?? [];
        string[] covered = Array.ConvertAll(kept, kind => kind.Prefix), added = [.. kinds.Except(covered)];
        // A rollback does not take this back, so that the next deployment does not send all states again.
        bool sends = wanted.SendsExisting || old is { SendsExisting: true };
        if (old is not null && added is [] && (old.Keep, old.SendsExisting) == (wanted.Keep, sends)) return catalog;
        // Earlier versions live only for the shorter time, so the longer one begins a span of its own.
        if (wanted.Keep > old?.Keep || sends != old?.SendsExisting) kept = Array.ConvertAll(covered, Begin);
        return catalog.Reguard(wanted.Keep == old?.Keep ? added : [.. covered, .. added]) with
        {
            Recorders =
            [
                .. catalog.Recorders.Where(other => !wanted.IsSame(other)),
                wanted with { SendsExisting = sends, Kinds = [.. kept, .. added.Select(Begin)] },
            ],
        };

        RecordedKind Begin(string prefix) => new(prefix, catalog.Epoch + 1) { SentThrough = sends ? "" : null };
    }

    private async Task ChangeAndFinishAsync(Func<IndexCatalog, IndexCatalog> change, CancellationToken token)
    {
        await rows.Catalog.ChangeAsync(change, token,
            (before, after, write) => HistorySpan.KeepAsync(rows, before, after, write, token));
        await FinishAsync(token);
    }
}
