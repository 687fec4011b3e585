using Microsoft.Extensions.DependencyInjection;
using Orleans.Providers;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;
using Orleans.Storage;

namespace Orleans.Raft.Migration;

/// <summary>
/// Copies all states and reminders of a move while the cluster serves. A silo has this service for its default storage,
/// and as a keyed service for each storage that moves.
/// </summary>
public sealed class GrainStateMove
{
    private readonly IServiceProvider _services;
    private readonly string _name;
    private readonly MoveStages _stages;

    internal GrainStateMove(IServiceProvider services, string name) =>
        (_services, _name, _stages) = (services, name, services.GetRequiredKeyedService<MoveStages>(name));

    /// <summary>Whether all silos have taken part in the move, so that it has begun.</summary>
    public Task<bool> HasBegunAsync(CancellationToken cancellationToken = default) =>
        _stages.HasBegunAsync(cancellationToken);

    /// <summary>Begins the move although some silos do not take part. Those must never use the provider.</summary>
    public Task BeginAsync(CancellationToken cancellationToken = default) => _stages.BeginAsync(cancellationToken);

    /// <summary>
    /// Copies into the store what it lacks, and then compares. It never replaces what a grain has written. After an
    /// interruption, the next call goes on where this one was, on any silo.
    /// </summary>
    /// <exception cref="InvalidOperationException">The move has not begun, or it goes the other way.</exception>
    public async Task<CopyReport> CopyInAsync(
        StateSource source, CopyOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        options ??= new CopyOptions();
        if (!options.IsDryRun && await _stages.ReadAsync(cancellationToken) == MoveStage.Finished)
            throw new InvalidOperationException($"The move of '{_name}' has finished, so nothing more is copied.");
        CopyReport report = await CopyAsync(source, MoveDirection.In, options, cancellationToken);
        if (report.IsComplete && !options.IsDryRun) await _stages.NoteComparedAsync(cancellationToken);
        return report;
    }

    /// <summary>Ends the move into the store. From now on, no silo asks the other provider for a state.</summary>
    /// <exception cref="InvalidOperationException">No copy has been complete.</exception>
    public async Task FinishAsync(CancellationToken cancellationToken = default)
    {
        if (!await _stages.TryFinishAsync(cancellationToken))
            throw new InvalidOperationException($"The move of '{_name}' needs a complete CopyInAsync first.");
    }

    /// <summary>
    /// Makes the other provider's states equal to the store's, and then compares. After an interruption, the next call
    /// goes on where this one was, on any silo.
    /// </summary>
    /// <param name="target">
    /// Lists the other provider's states. Those that the store no longer has are cleared there.
    /// </param>
    /// <exception cref="InvalidOperationException">The move has not begun, or it goes the other way.</exception>
    public Task<CopyReport> CopyOutAsync(
        StateSource target, CopyOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        return CopyAsync(target, MoveDirection.Out, options ?? new CopyOptions(), cancellationToken);
    }

    private async Task<CopyReport> CopyAsync(
        StateSource other, MoveDirection direction, CopyOptions options, CancellationToken token)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Parallelism, 10_000);
        if (direction != _stages.Direction)
        {
            throw new InvalidOperationException(
                $"This needs {(direction == MoveDirection.In ? "MoveInto" : "MoveOutOf")}OrleansRaft on all silos.");
        }
        if (!options.IsDryRun && !await HasBegunAsync(token))
        {
            throw new InvalidOperationException(
                $"The move of '{_name}' has not begun, because not all silos take part yet. The log names them.");
        }
        // The other provider has never been out of use, and the store has nothing of its own.
        if (direction == MoveDirection.Out && await _stages.IsPreparedAsync(token)) return new() { IsComplete = true };

        var report = new CopyReport();
        if (_services.GetKeyedService<IGrainStorage>(_name) is MovingGrainStorage storage)
        {
            KnownState[] known = KnownState.FindAll(_services, options.MoreStates, _name);
            await RunAsync(other, skipsOwn: direction == MoveDirection.Out);
            if (direction == MoveDirection.Out)
            {
                known = Array.FindAll(known, state => state.Declared.Provider == _name);
                await RunAsync(new StoreSource(_services.GetStore(), _stages.States), skipsOwn: false);
            }

            async Task RunAsync(StateSource source, bool skipsOwn) => report =
                await new CopyRun(_services.GetStore(), _stages, storage.Pairs, _name, options, report)
                {
                    SkipsOwn = skipsOwn,
                }.RunAsync(after => source.ListAsync(_services.GetCluster().ServiceId, known, after, token),
                    $"{direction}/{source.GetType().Name}", token);
        }
        if (_name == ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME
            && _services.GetService<IReminderTable>() is MovingReminderTable reminders)
            report = report with { Reminders = await reminders.CopyAsync(!options.IsDryRun, token) };
        return report with { IsComplete = report.Different + report.Failed == 0 };
    }
}
