using System.Collections.Frozen;
using System.Text;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>A scheduled fault. It picks its victim by its own seed, so leaving out another fault changes as little as
/// possible.</summary>
/// <param name="Number">Counts from 1 within the schedule.</param>
/// <param name="Lasting">The fault is undone after this time.</param>
public sealed record Fault(int Number, FaultKind Kind, TimeSpan At, TimeSpan Lasting, int Seed);

/// <summary>How severe the faults of a run are.</summary>
public enum FaultMix
{
    Calm,
    Rough,
    Vicious,
}

/// <summary>All faults of a run, drawn from its seed.</summary>
/// <param name="AllowsLeases">False if clocks jump, because leases do not hold then. Leaving faults out does not change
/// it.</param>
public sealed record FaultSchedule(FaultMix Mix, IReadOnlyList<Fault> Faults, bool AllowsLeases)
{
    public static readonly FrozenDictionary<string, FaultKind> Names =
        Enum.GetValues<FaultKind>().ToFrozenDictionary(NameOf, kind => kind);

    private static readonly FaultKind[] s_often =
    [
        FaultKind.Split, FaultKind.Split, FaultKind.Split, FaultKind.Split, FaultKind.Merge, FaultKind.Merge,
        FaultKind.Merge, FaultKind.Move, FaultKind.Move, FaultKind.Join,
    ];

    public static FaultSchedule Draw(SimulationOptions options)
    {
        var random = new Random(unchecked((int)(options.Seed * 0x9e3779b1)));
        FaultMix mix = (FaultMix)random.Next(3);
        FaultKind[] kinds = [.. options.Faults
            .Where(kind => !IsAsked(kind) && kind != FaultKind.InterruptedCommit && IsOf(options.StorageUsed, kind))];
        random.Shuffle(kinds);
        // Clock jumps rule out lease reads. Half of the runs omit them, to test lease reads under all other faults.
        if (random.Next(2) == 0) kinds = [.. kinds.Where(kind => kind != FaultKind.ClockJump)];
        // Some runs repeat a few kinds of faults often; other runs use all kinds.
        int few = Math.Min(kinds.Length, mix switch { FaultMix.Calm => 6, FaultMix.Rough => 9, _ => kinds.Length });
        kinds = [.. kinds.Take(random.Next(few, kinds.Length + 1))];

        var faults = new List<Fault>();
        int drawn = 0;
        TimeSpan at = Between(random, 0.3, 1.5);
        while (at < options.Duration && kinds.Length > 0)
        {
            // Every kind occurs once before any repeats.
            FaultKind kind = drawn < kinds.Length ? kinds[drawn] : kinds[random.Next(kinds.Length)];
            drawn++;
            faults.Add(new Fault(0, kind, at, LastingOf(kind, random), random.Next()));
            at += mix switch
            {
                FaultMix.Calm => Between(random, 2, 8),
                FaultMix.Rough => Between(random, 0.8, 4),
                _ => Between(random, 0.1, 3),
            };
        }
        // Even the calmest run should change leaders.
        if (mix == FaultMix.Calm && options.Faults.Contains(FaultKind.Transfer))
        {
            foreach (double share in new[] { 0.25, 0.5, 0.75 })
                faults.Add(new Fault(0, FaultKind.Transfer, options.Duration * share, TimeSpan.Zero, random.Next()));
        }
        DrawAsked(options, random, faults);
        DrawSeries(FaultKind.SecondOpening, options, random, faults);
        DrawSeries(FaultKind.InterruptedCommit, options, random, faults);
        faults = [.. faults.OrderBy(fault => fault.At).Select((fault, i) => fault with { Number = i + 1 })];
        bool allowsLeases = faults.TrueForAll(fault => fault.Kind != FaultKind.ClockJump);
        if (options.Keep is { } keep) faults.RemoveAll(fault => !keep.Contains(fault.Number));
        return new FaultSchedule(mix, faults, allowsLeases);
    }

    /// <summary>Whether the kind is the work of an administrator or a platform, not a failure.</summary>
    public static bool IsAsked(FaultKind kind) => kind >= FaultKind.Split;

    /// <summary>Draws a fault that happens again and again in every run whose storage allows it.</summary>
    private static void DrawSeries(FaultKind kind, SimulationOptions options, Random random, List<Fault> faults)
    {
        if (!options.Faults.Contains(kind) || !IsOf(options.StorageUsed, kind)) return;
        for (TimeSpan at = Between(random, 1, 8); at < options.Duration; at += Between(random, 4, 12))
            faults.Add(new Fault(0, kind, at, LastingOf(kind, random), random.Next()));
    }

    /// <summary>Whether the kind of fault can happen with this storage.</summary>
    public static bool IsOf(SimulatedStorage storage, FaultKind kind) => kind switch
    {
        FaultKind.TornWrite or FaultKind.FailedFlush or FaultKind.FailedWrite or FaultKind.OldCopy => storage == SimulatedStorage.Disks,
        FaultKind.SecondOpening or FaultKind.LostConnections or FaultKind.UnknownCommit or FaultKind.DatabaseDown =>
            storage == SimulatedStorage.Databases,
        _ => true,
    };

    /// <summary>Draws administration requests in rounds. Each round has every enabled kind at least once.</summary>
    private static void DrawAsked(SimulationOptions options, Random random, List<Fault> faults)
    {
        FaultKind[] round =
        [
            .. options.Faults.Where(kind => IsAsked(kind) && (options.Has(Features.Platform) || kind < FaultKind.Stop)),
            .. options.Faults.Where(kind => options.Has(Features.Platform) && kind >= FaultKind.Stop),
            .. s_often.Where(options.Faults.Contains),
        ];
        if (round.Length == 0) return;
        int drawn = 0;
        for (TimeSpan at = Between(random, 0.3, 2); at < options.Duration; at += Between(random, 0.5, 4))
        {
            if (drawn % round.Length == 0) random.Shuffle(round);
            FaultKind kind = round[drawn++ % round.Length];
            faults.Add(new Fault(0, kind, at, LastingOf(kind, random), random.Next()));
        }
    }

    /// <summary>The command-line name of a fault or feature, such as <c>power-loss</c> for <c>PowerLoss</c>.</summary>
    public static string NameOf<T>(T kind) where T : Enum
    {
        var name = new StringBuilder();
        foreach (char letter in kind.ToString())
        {
            if (char.IsUpper(letter) && name.Length > 0) name.Append('-');
            name.Append(char.ToLowerInvariant(letter));
        }
        return name.ToString();
    }

    private static TimeSpan LastingOf(FaultKind kind, Random random) => kind switch
    {
        FaultKind.Crash or FaultKind.PowerLoss or FaultKind.TornWrite or FaultKind.PowerLossOfAll
            or FaultKind.LostDisk or FaultKind.Rot => Between(random, 0.05, 2.5),
        FaultKind.Pause => random.Next(4) == 0 ? Between(random, 0.05, 0.4) : Between(random, 0.6, 4),
        FaultKind.HungDisk => random.Next(3) == 0 ? Between(random, 2.1, 4) : Between(random, 0.2, 2),
        FaultKind.FailedFlush or FaultKind.FailedWrite or FaultKind.SecondInstance or FaultKind.Transfer
            or FaultKind.ClientDeath or FaultKind.UnknownCommit => TimeSpan.Zero,
        FaultKind.Drain or FaultKind.BalanceOff => Between(random, 2, 10),
        FaultKind.InterruptedCommit => Between(random, 0.2, 2.5),
        FaultKind.ClockDrift => Between(random, 5, 30),
        _ => Between(random, 0.3, 5),
    };

    private static TimeSpan Between(Random random, double least, double most) =>
        TimeSpan.FromSeconds(least + (most - least) * random.NextDouble());
}
