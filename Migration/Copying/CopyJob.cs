using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Copies a storage's states into the store, on one silo at a time, until a copy is complete.</summary>
internal sealed class CopyJob(
    IServiceProvider services, string name, Func<IServiceProvider, StateSource> source, CopyOptions options)
    : Job($"copy-{name}", ShortPause)
{
    private static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(1);

    /// <summary>Each run reads the whole source, and most problems need a person.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromMinutes(10);

    /// <summary>A copy from before this silo's start may have had another source or other options.</summary>
    private readonly DateTimeOffset _started = services.GetRequiredService<ProviderRuntime>().Now;

    private StateSource Source => field ??= source(services);

    public override void Check()
    {
        if (services.GetKeyedService<MoveStages>(name) is { Direction: MoveDirection.In }) return;
        throw new InvalidOperationException(
            $"CopyIntoOrleansRaft needs MoveIntoOrleansRaft for the grain storage '{name}'. Add that.");
    }

    public override async Task RunAsync(CancellationToken token)
    {
        var stages = services.GetRequiredKeyedService<MoveStages>(name);
        Pause = ShortPause;
        if (await stages.IsPreparedAsync(token)) throw new JobWaitsException("The move has not begun.");
        Pause = 5 * ShortPause;
        var turns = new JobTurns(stages.Store, "moves");
        await turns.TryAloneAsync($"{stages.Keys.Service} {stages.Keys.Provider}", async holding =>
        {
            HasEnded = await stages.HaveArrivedAsync(holding)
                || await stages.Rows.ReadAccountAsync(holding) is { Phase: "complete" } last && last.At >= _started;
            if (HasEnded) return;
            await services.GetRequiredService<SiloStates>().UseNewestFormatsAsync("CopyIntoOrleansRaft", holding);
            CopyReport report =
                await services.GetRequiredKeyedService<GrainStateMove>(name).CopyInAsync(Source, options, holding);
            (HasEnded, Pause) = (report.IsComplete, LongPause);
            if (!report.IsComplete)
            {
                throw new InvalidOperationException(
                    $"The copy into the grain storage '{name}' is not complete; 'kv moves' shows "
                    + $"all problems. {string.Concat(report.Problems.Take(1))}");
            }
        }, token);
    }
}
