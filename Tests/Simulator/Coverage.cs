namespace Orleans.Raft.Simulator;

/// <summary>The faults, situations or kinds of work that a few runs must show together.</summary>
internal sealed record Coverage(string Name, Features Workload, string[] Wanted)
{
    public static readonly Coverage Faults = new("all faults", Features.None,
        [.. FaultSchedule.Names.Keys, .. Situations.All, "backups", "backups-of-changes", "comparisons", "range deletes", "counts", "restores"]);

    public static readonly Coverage States = new("all work of states", Features.States, StateClients.AllWork);
    public static readonly Coverage Streams = new("all work of streams", Features.Streams, StreamWorld.AllWork);
    public static readonly Coverage Shipping = new("all work of shipping", Features.Shipping, ShippingWorld.AllWork);
    public static readonly Coverage[] All = [Faults, States, Streams, Shipping];

    private const int MostSeeds = 100;

    public SimulationOptions Options => new() { Duration = TimeSpan.FromSeconds(20), With = Workload, Without = SimulationOptions.Workloads };

    /// <summary>Runs the pins, and then other seeds until nothing is unseen.</summary>
    /// <param name="tell">Is told if the pins are stale.</param>
    public List<SimulationResult> Run(List<Pin> pins, Func<SimulationOptions, SimulationResult> run, Action<string> tell)
    {
        List<SimulationResult> runs = pins.ConvertAll(pin => run(pin.Options));
        if (Unseen(runs) is [_, ..] unseen)
            tell($"Warning: the seeds for {Name} no longer show {string.Join(", ", unseen)}, so up to {MostSeeds} more are tried. {PinFile.Advice}");
        for (ulong seed = 1; seed <= MostSeeds && Unseen(runs) is not []; seed++)
        {
            SimulationOptions next = Options with { Seed = seed };
            // A schedule costs nothing, and tells which faults cannot occur.
            IEnumerable<string> impossible = FaultSchedule.Names.Keys.Except(FaultSchedule.Draw(next).Faults.Select(fault => FaultSchedule.NameOf(fault.Kind)));
            if (Unseen(runs).Except(impossible).Any()) runs.Add(run(next));
        }
        return runs;
    }

    /// <summary>Runs without a workload must also show every kind of call that they count.</summary>
    public string[] Unseen(List<SimulationResult> runs) => [.. Wanted
        .Concat(Workload == Features.None ? runs.SelectMany(run => run.TransactionWork.Keys) : [])
        .Except(runs.Where(run => run.IsOk).SelectMany(run => run.Seen))];

    /// <summary>Leaves out the runs that add nothing to the others.</summary>
    public List<SimulationResult> Needed(List<SimulationResult> runs) =>
        runs.Aggregate(runs, (kept, run) => kept.FindAll(other => other != run) is var rest && Unseen(rest) is [] ? rest : kept);
}
