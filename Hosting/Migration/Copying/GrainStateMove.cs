using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>
/// Copies all states and reminders of a move while the cluster serves. A silo has this service for its default storage,
/// and as a keyed service for each storage that moves.
/// </summary>
public sealed class GrainStateMove
{
    private readonly Parts _parts;
    private readonly string _name;
    private readonly MoveStages _stages;

    internal GrainStateMove(string name, Parts parts) => (_parts, _name, _stages) = (parts, name, parts.Stages[name]);

    private GrainClasses Grains => _parts.Grains;

    private MoveWatch Watch => _parts.Watches[_name];

    private DateTimeOffset Now => _parts.Runtime.Now;

    /// <summary>Whether all silos have taken part in the move, so that it has begun.</summary>
    public Task<bool> HasBegunAsync(CancellationToken cancellationToken = default) =>
        _stages.HasBegunAsync(cancellationToken);

    /// <summary>Begins the move although some silos do not take part. Those must never use the provider.</summary>
    public async Task BeginAsync(CancellationToken cancellationToken = default)
    {
        byte[] waiver = _stages.Direction == MoveDirection.In ? _stages.Keys.Partial : _stages.Keys.PartialOut;
        await _stages.Store.PutAsync(waiver, "1"u8.ToArray(), cancellationToken: cancellationToken);
        await _stages.BeginAsync(cancellationToken);
    }

    /// <summary>
    /// Copies into the store what it lacks, and then compares. It never replaces what a grain has written. After an
    /// interruption, the next call resumes where this one stopped, on any silo.
    /// </summary>
    /// <exception cref="InvalidOperationException">The move has not begun, or it goes the other way.</exception>
    public async Task<CopyReport> CopyInAsync(
        StateSource source, CopyOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        options = options?.Clone() ?? new CopyOptions();
        if (!options.IsDryRun && await _stages.ReadAsync(cancellationToken) == MoveStage.Finished)
            throw new InvalidOperationException($"The migration of '{_name}' has finished, so nothing more is copied.");
        if (options.IsDryRun || _stages.Direction != MoveDirection.In)
            return await CopyAsync(source, MoveDirection.In, options, cancellationToken);
        // An earlier comparison no longer counts, even if this copy never ends.
        await _stages.NoteComparedAsync(isComplete: false, cancellationToken);
        await _stages.Rows.WriteAccountAsync(new CopyReport().ToAccount("copying", Now), cancellationToken);
        await _stages.Store.DeleteAsync(_stages.Keys.Outsiders, cancellationToken: cancellationToken);
        await Watch.NoteOutsidersAsync(cancellationToken);
        CopyReport report;
        try
        {
            report = await CopyAsync(source, MoveDirection.In, options, cancellationToken);
        }
        catch (Exception failure) when (failure is not (KeyValueException or OperationCanceledException))
        {
            await NoteAsync(Failure($"The copy has stopped. {failure.Message}"), cancellationToken);
            throw;
        }
        if (await _stages.Rows.DescribeOutsidersAsync(cancellationToken) is { } problem)
            report = report with { IsComplete = false, Failed = report.Failed + 1, Problems = [problem, .. report.Problems] };
        await NoteAsync(report, cancellationToken);
        return report;
    }

    /// <summary>Ends the move into the store. From now on, no silo asks the other provider for a state.</summary>
    /// <exception cref="InvalidOperationException">The last copy has not been complete, or a silo has run without the
    /// move since that copy began.</exception>
    public async Task FinishAsync(CancellationToken cancellationToken = default)
    {
        await Watch.NoteOutsidersAsync(cancellationToken);
        if (await _stages.Rows.TryFinishAsync(cancellationToken)) return;
        throw new InvalidOperationException(await _stages.Rows.DescribeOutsidersAsync(cancellationToken)
            ?? $"The migration of '{_name}' needs a complete CopyInAsync first.");
    }

    /// <summary>Lists the rows that the store keeps under the source's keys.</summary>
    public IAsyncEnumerable<KeptState> ListKeptAsync(CancellationToken cancellationToken = default) =>
        _stages.Rows.Kept.ListAsync(cancellationToken)
            .Select(kept => new KeptState(kept.Row.Description, kept.Row.IsSpare));

    /// <summary>Deletes kept rows. A grain that has not read its row yet then begins empty.</summary>
    /// <returns>How many rows were deleted.</returns>
    /// <exception cref="InvalidOperationException">The move has not finished.</exception>
    public async Task<long> DiscardKeptAsync(Func<KeptState, bool> discards, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(discards);
        return await _stages.HaveArrivedAsync(cancellationToken)
            ? await _stages.Rows.Kept.DiscardAsync(
                row => discards(new KeptState(row.Description, row.IsSpare)), cancellationToken)
            : throw new InvalidOperationException(
                $"The migration of '{_name}' has not finished. Finish it before you discard rows.");
    }

    /// <summary>
    /// Makes the other provider's states equal to the store's, and then compares. After an interruption, the next call
    /// resumes where this one stopped, on any silo.
    /// </summary>
    /// <param name="target">
    /// Lists the other provider's states. Those that the store no longer has are cleared there.
    /// </param>
    /// <exception cref="InvalidOperationException">The move has not begun, or it goes the other way.</exception>
    public Task<CopyReport> CopyOutAsync(
        StateSource target, CopyOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        return CopyAsync(target, MoveDirection.Out, options?.Clone() ?? new CopyOptions(), cancellationToken);
    }

    private static CopyReport Failure(string problem)
    {
        var tally = new CopyTally();
        tally.Fail(problem);
        return tally.Report;
    }

    private async Task NoteAsync(CopyReport report, CancellationToken token)
    {
        await _stages.NoteComparedAsync(report.IsComplete, token);
        await _stages.Rows.WriteAccountAsync(report.ToAccount(report.IsComplete ? "complete" : "incomplete", Now), token);
        if (report.IsComplete) await _stages.NoteCopyDueAsync(isDue: false, token);
    }

    private async Task<CopyReport> CopyAsync(
        StateSource other, MoveDirection direction, CopyOptions options, CancellationToken token)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Parallelism, CopyOptions.MostParallelism);
        if (direction != _stages.Direction)
        {
            throw new InvalidOperationException(
                $"This needs {(direction == MoveDirection.In ? "MoveInto" : "MoveOutOf")}OrleansRaft on all silos.");
        }
        if (!options.IsDryRun && !await HasBegunAsync(token))
        {
            throw new InvalidOperationException(
                $"The migration of '{_name}' has not begun, because not all silos take part yet. "
                + "A log message names them.");
        }
        // The other provider has never been out of use, and the store has nothing of its own.
        if (direction == MoveDirection.Out && await _stages.IsPreparedAsync(token)) return new() { IsComplete = true };

        CopyReport report = _parts.Storages.Find(_name) switch
        {
            MovingGrainStorage storage => await CopyStatesAsync(storage, other, options, token),
            not (null or RaftGrainStorage) when other != StateSource.Empty => Failure(
                $"The grain storage '{_name}' was added after the migration, so its states do not migrate. "
                + "Add it before the migration. To migrate only the reminders, copy with StateSource.Empty."),
            _ => new CopyReport(),
        };
        if (_name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
            && _parts.Reminders.OrNull is MovingReminderTable reminders)
            report = report with { Reminders = await reminders.CopyAsync(!options.IsDryRun, token) };
        return report with { IsComplete = report.Different + report.Failed == 0 };
    }

    private async Task<CopyReport> CopyStatesAsync(
        MovingGrainStorage storage, StateSource other, CopyOptions options, CancellationToken token)
    {
        var tally = new CopyTally();
        var owners = new RowOwners(
            _name, options, _stages.Direction == MoveDirection.In ? Grains.FindGenericStates() : null);
        SiloStates states = _parts.States.Value;
        var keeper = new RowKeeper(_stages, states.StoreOf(_name).Options, storage.Other);
        KnownState[] known = KnownState.FindAll(Grains, _parts.Registered, options.MoreStates, _name);
        if (_stages.Direction == MoveDirection.In)
        {
            List<StateRecord> read = await ReadSample.ReadAsync(_stages.Store, _stages.Rows, token);
            tally.Expect(read);
            SourceCheck? check = !options.TrustsSource && keeper.ProviderSerializer is { } serializer
                ? new(storage.Pairs, serializer)
                : null;
            await keeper.ExpectEarlierRowsAsync(token);
            await RunAsync(other, skipsOwn: false, check);
            if (!options.TrustsSource && DoubtAbout(other, tally, check, hasReads: read is not []) is { } doubt)
                tally.Fail($"{doubt} Check that it is the provider's live database, and the service id. If they are right, "
                    + "set TrustsSource.");
            else await keeper.CheckEarlierRowsAsync(options, tally, token);
            return tally.Report;
        }
        await RunAsync(other, skipsOwn: true);
        known = Array.FindAll(known, state => state.Declared.Provider == _name || state.IsSubscriptions);
        await RunAsync(new StoreSource(_stages.Store, _stages.States), skipsOwn: false);
        await foreach (KeptRow row in keeper.ListMissingInTargetAsync(token))
        {
            tally.Fail($"The state {row.Description}: the store keeps it for a grain that is not known, and the target "
                + "lacks it. Let its grain read it, and then discard the kept row.");
        }
        return tally.Report;

        Task RunAsync(StateSource source, bool skipsOwn, SourceCheck? check = null) =>
            new CopyRun(_stages, storage.Pairs, owners, keeper, options, tally)
            {
                SkipsOwn = skipsOwn,
                Check = check,
                Expiry = _stages.Direction == MoveDirection.In ? new(storage.Other, states) : null,
            }.RunAsync(after => source.ListAsync(_parts.Cluster.Value.ServiceId, known, after, token),
                $"{_stages.Direction}/{source.Name}", token);
    }

    /// <param name="hasReads">Whether grains have read states from the provider.</param>
    /// <returns>Why the source may lack states of the provider; null if nothing says so.</returns>
    private static string? DoubtAbout(StateSource source, CopyTally tally, SourceCheck? check, bool hasReads)
    {
        if (tally.Unlisted.Count > 0)
        {
            return $"The source does not list at least {tally.Unlisted.Count} states that grains have read from the "
                + $"provider, such as '{tally.Unlisted.First().Name}' of {tally.Unlisted.First().Grain}.";
        }
        if (check?.Mismatch is { } mismatch) return $"The source has another value than the provider for the state {mismatch}.";
        if (hasReads || check is { HasMatch: true } || source == StateSource.Empty
            || tally.Report is not { Equal: 0, Newer: 0, Different: 0, Failed: 0 }) return null;
        return tally.Report is { Kept: 0, LeftBehind: 0 }
            ? "The source lists no state of this grain storage."
            : "The source lists no state that is known to be of this grain storage. Its rows may be another storage's.";
    }

    /// <summary>The silo's services that a move uses.</summary>
    internal sealed record Parts(Named<MoveStages> Stages, Named<MoveWatch> Watches, Named<IGrainStorage> Storages,
        Late<IReminderTable> Reminders, Late<SiloStates> States, GrainClasses Grains, ProviderRuntime Runtime,
        IServiceProviderIsKeyedService Registered, IOptions<ClusterOptions> Cluster);
}
