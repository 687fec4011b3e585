using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.KeyValue;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Follows the slots of silos that are cut off. The other silos take each slot over from its database, and give some
/// back when the cut-off silos return.
/// </summary>
/// <param name="minority">The silos that are cut off, from 0.</param>
/// <param name="findProblemsAsync">Lists the groups whose replicas do not all follow one leader.</param>
internal sealed class SlotMoves(SlotLayout layout, SiloCluster silos, int[] minority,
    Func<Task<IReadOnlyList<string>>> findProblemsAsync, Action<string> say, CancellationToken cancellation)
{
    /// <summary>Waits until every silo has a slot, so that a cut of any silo moves a slot.</summary>
    public static Task EvenAsync(SlotLayout layout, int count, CancellationToken cancellation) => Wait.UntilSolvedAsync(
        async () => (await layout.HoldersAsync()).Values.Distinct().Count() == count ? null : "a silo has no slot",
        cancellation: cancellation);

    /// <summary>
    /// Waits until the majority's silos have taken over the slots, and all replicas of all groups work on those silos.
    /// </summary>
    public async Task AwayAsync(long cutAt)
    {
        await Wait.UntilSolvedAsync(async () =>
        {
            IReadOnlyDictionary<string, string> holders = await layout.HoldersAsync();
            string[] left = [.. minority.Select(SiloCluster.NameOf).Intersect(holders.Values)];
            if (left.Length > 0) return $"the cut-off silos {string.Join(", ", left)} still have slots";
            try
            {
                IReadOnlyList<string> problems = await findProblemsAsync();
                return problems.Count == 0 ? null : string.Join("; ", problems);
            }
            catch (UnavailableException failure)
            {
                // The client may have asked a silo that is cut off.
                return failure.Message;
            }
        }, cancellation: cancellation);
        say(string.Create(CultureInfo.InvariantCulture, $"time slots: all replicas of all groups live among the others "
            + $"{Stopwatch.GetElapsedTime(cutAt).TotalMilliseconds:0} ms after the cut"));
    }

    /// <summary>
    /// Waits until the cut-off silos learn that they were declared dead and exit. Then restarts them, as a service
    /// manager would.
    /// </summary>
    public async Task BackAsync()
    {
        await Wait.UntilSolvedAsync(
            () => Task.FromResult(Array.Exists(minority, silos.IsRunning) ? "a silo declared dead still runs" : null),
            cancellation: cancellation);
        silos.StartMissing();
        await silos.ReadyAsync(cancellation);
        say("the silos that were cut off had ended, and were started anew");
    }
}
