using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Chaos;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Hosts;

/// <summary>
/// Runs one cut and its healing. Records, for each group, the answers to clients that know all silos and to a client
/// that knows only the minority. All answers together must be linearizable.
/// </summary>
/// <param name="number">The trial's number, which gives it new keys.</param>
/// <param name="writer">A client that knows all silos.</param>
/// <param name="reader">A second client that knows all silos.</param>
/// <param name="inside">A client that knows only the silos of the minority.</param>
internal sealed class CutTrial(int number, IKeyValueStore writer, IKeyValueStore reader, IKeyValueStore inside)
{
    /// <summary>The first character of a key in each of the groups that <see cref="SplitAt"/> creates.</summary>
    private const string Groups = "!@Zq";

    /// <summary>The silos' option --split-at.</summary>
    public const string SplitAt = "8,P,h";

    /// <summary>The limit of every wait. It is long enough for a slow machine.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);

    private readonly History _history = new();

    /// <summary>Cuts the network, waits for all observations, and heals it.</summary>
    /// <param name="duration">How long the cut lasts at least.</param>
    /// <param name="moves">Follows the minority's slots; null if silos keep replicas on their own disks.</param>
    /// <returns>
    /// The time from the cut until the majority answered the first write and the first read, in the slowest group.
    /// </returns>
    /// <exception cref="ChaosException">A check failed.</exception>
    public async Task<(TimeSpan Write, TimeSpan Read)> RunAsync(Action cut, Action heal, TimeSpan duration,
        Action<string> say, CancellationToken cancellation, SlotMoves? moves = null)
    {
        GroupProbe[] writers = Probes(writer, client: 0, writes: true);
        GroupProbe[] readers = Probes(reader, client: 1, writes: false);
        GroupProbe[] writersInside = Probes(inside, client: 2, writes: true);
        GroupProbe[] readersInside = Probes(inside, client: 3, writes: false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task[] running = [.. writers.Concat(readers).Select(probe => probe.RunAsync(stop.Token))];
        try
        {
            await SlowestAsync(writers, Stopwatch.GetTimestamp(), "write before the cut", cancellation);
            foreach (GroupProbe probe in writersInside.Concat(readersInside)) await ServeAsync(probe, "before the cut");
            cut();
            long cutAt = Stopwatch.GetTimestamp();
            Task refused = RefuseAllAsync([.. writersInside, .. readersInside]);
            Task<TimeSpan> written = SlowestAsync(writers, cutAt, "write", cancellation);
            Task<TimeSpan> read = SlowestAsync(readers, cutAt, "linearizable read", cancellation);
            Task away = moves?.AwayAsync(cutAt) ?? Task.CompletedTask;
            await Task.WhenAll(refused, written, read, away);
            // A silo exits when it learns that its slots have moved, so it can no longer answer.
            if (moves is null) await FindInsideAsync();
            TimeSpan left = duration - Stopwatch.GetElapsedTime(cutAt);
            if (left > TimeSpan.Zero) await Task.Delay(left, cancellation);
            heal();
            long healedAt = Stopwatch.GetTimestamp();
            if (moves is not null) await moves.BackAsync();
            await Task.WhenAll(writersInside.Concat(readersInside).Select(probe => ServeAsync(probe, "after healing")));
            await SlowestAsync(readers, healedAt, "linearizable read after healing", cancellation);
            say(string.Create(CultureInfo.InvariantCulture, $"healed: the minority's clients are served again after "
                + $"{Stopwatch.GetElapsedTime(healedAt).TotalMilliseconds:0} ms"));
            return (await written, await read);
        }
        finally
        {
            heal();
            await stop.CancelAsync();
            await Task.WhenAll(running);
        }
    }

    /// <summary>Checks all answers that the clients received.</summary>
    /// <exception cref="ChaosException">The history is not linearizable.</exception>
    public string Judge(string directory) => Judge(_history, Path.Combine(directory, $"cut-{number}.html"));

    /// <inheritdoc cref="Judge(string)"/>
    /// <param name="picture">The file that shows a violation.</param>
    public static string Judge(History history, string picture)
    {
        IReadOnlyList<HistoryEntry> entries = history.Entries();
        LinearizabilityResult result = LinearizabilityChecker.Check(entries);
        int unknown = entries.Count(entry => entry.Outcome == OperationOutcome.Unknown);
        if (result.IsLinearizable) return $"{entries.Count} operations, {unknown} of unknown outcome, linearizable";
        File.WriteAllText(picture, ViolationPicture.Draw(entries, result));
        throw new ChaosException($"NOT LINEARIZABLE: {result.Explain()}Picture: {picture}");
    }

    private GroupProbe[] Probes(IKeyValueStore store, int client, bool writes) =>
        [.. Groups.Select(first => new GroupProbe(store, _history, client, KeyOf(first), writes))];

    private string KeyOf(char group) => string.Create(CultureInfo.InvariantCulture, $"{group}cut-{number}");

    private static async Task<TimeSpan> SlowestAsync(IEnumerable<GroupProbe> probes, long after, string what,
        CancellationToken cancellation)
    {
        try
        {
            TimeSpan[] times = await Task.WhenAll(probes.Select(probe => probe.AnsweredAsync(after)))
                .WaitAsync(Deadline, cancellation);
            return times.Max();
        }
        catch (TimeoutException late)
        {
            throw new ChaosException($"no {what} was answered in every group within {Deadline.TotalSeconds:0} s", late);
        }
    }

    /// <summary>Makes one call with each probe, and checks that the cut-off minority answers none of them.</summary>
    private static async Task RefuseAllAsync(GroupProbe[] probes)
    {
        string?[] reasons = await Task.WhenAll(probes.Select(probe => probe.CallAsync()));
        int answered = reasons.Count(reason => reason is null);
        if (answered > 0)
            throw new ChaosException($"the minority answered {answered} of {reasons.Length} writes and linearizable "
                + "reads that it received after the cut");
    }

    /// <summary>Checks by stale reads that the minority can be reached. Otherwise its refusals prove nothing.</summary>
    private async Task FindInsideAsync()
    {
        try
        {
            foreach (char group in Groups)
                await inside.GetAsync(Operation.Bytes(KeyOf(group)), new ReadOptions(Consistency: Consistency.Stale));
        }
        catch (UnavailableException failure)
        {
            throw new ChaosException($"the minority's clients do not reach it: {failure.Message}", failure);
        }
    }

    /// <summary>Repeats a call until it is answered.</summary>
    private static async Task ServeAsync(GroupProbe probe, string when)
    {
        long start = Stopwatch.GetTimestamp();
        while (await probe.CallAsync() is { } reason)
        {
            if (Stopwatch.GetElapsedTime(start) > Deadline)
                throw new ChaosException($"the minority's clients are not served {when}: {reason}");
        }
    }
}
