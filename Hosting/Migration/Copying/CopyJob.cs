using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Copies a storage's states into the store, on one silo at a time, until a copy is complete.</summary>
/// <remarks>Each silo's start asks for one more copy, because it may bring another source or other options.</remarks>
internal sealed class CopyJob(
    IServiceProvider services, string name, Func<IServiceProvider, StateSource> source, CopyOptions options)
    : Job($"copy-{name}", ShortPause)
{
    private static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(1);

    /// <summary>Each run reads the whole source, and most problems need a person.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromMinutes(10);

    private bool _hasAsked;

    private StateSource Source => field ??= source(services);

    /// <summary>The grain storage.</summary>
    public string Storage => name;

    public override void Check()
    {
        if (services.GetServices<Job>().OfType<CopyJob>().Count(job => job.Storage == name) > 1)
        {
            throw new InvalidOperationException($"The grain storage '{name}' has two sources. Keep one call of "
                + $"CopyIntoOrleansRaft, or the setting {CopySection.Path}:{name}.");
        }
        if (services.GetKeyedService<MoveStages>(name) is { Direction: MoveDirection.In }) return;
        throw new InvalidOperationException(
            $"CopyIntoOrleansRaft needs MoveIntoOrleansRaft for the grain storage '{name}'. Add that.");
    }

    public override async Task RunAsync(CancellationToken token)
    {
        var stages = services.GetRequiredKeyedService<MoveStages>(name);
        Pause = ShortPause;
        HasEnded = await stages.HaveArrivedAsync(token);
        if (HasEnded) return;
        if (!_hasAsked) await stages.NoteCopyDueAsync(isDue: true, token);
        _hasAsked = true;
        if (await stages.IsPreparedAsync(token)) throw new JobWaitsException("The migration has not begun.");
        Pause = 5 * ShortPause;
        // This silo stays ready after a complete copy, because the silo that makes the next one may stop for good.
        if (!await stages.IsCopyDueAsync(token)) return;
        if (await services.GetRequiredKeyedService<MoveWatch>(name).NoteOutsidersAsync(token))
            throw new JobWaitsException($"{await stages.Rows.DescribeOutsidersAsync(token)}");
        var turns = new JobTurns(stages.Store, "moves");
        await turns.TryAloneAsync($"{stages.Keys.Service} {stages.Keys.Provider}", async holding =>
        {
            if (!await stages.IsCopyDueAsync(holding)) return;
            CopyReport report =
                await services.GetRequiredKeyedService<GrainStateMove>(name).CopyInAsync(Source, options, holding);
            if (report.IsComplete) return;
            Pause = LongPause;
            throw new InvalidOperationException($"The copy into the grain storage '{name}' is not complete; 'kv moves' "
                + $"shows all problems. {string.Concat(report.Problems.Take(1))}");
        }, token);
    }
}
