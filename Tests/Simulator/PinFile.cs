using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>Reads and renews <c>pins.txt</c>, which holds all pinned seeds.</summary>
internal sealed class PinFile(string path)
{
    public const string Advice = "Renew the pins: dotnet run --project Tests/Simulator -c Release -- --renew-pins";

    private readonly List<Pin> _pins = [.. File.ReadLines(path).Where(line => line is [not '#', ..])
        .Select(line => line.Split('#', 2, StringSplitOptions.TrimEntries))
        .Select(parts => new Pin(SimulatorCommand.ReadRun(parts[0]), parts.ElementAtOrDefault(1) ?? ""))];

    /// <summary>Opens the file of the repository in which this program was built.</summary>
    public static PinFile Open()
    {
        const string Name = "Tests/Simulator/pins.txt";
        for (DirectoryInfo? folder = new(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
            if (Path.Combine(folder.FullName, Name) is var file && File.Exists(file)) return new(file);
        throw new FileNotFoundException($"No folder above {AppContext.BaseDirectory} has {Name}.");
    }

    public Pin Of(FaultPoint bug) => _pins.Find(pin => pin.Options.Bug == bug)
        ?? throw new InvalidOperationException($"{bug} has no pin. Add the line '--seconds 12 --bug {bug}' to {path}. {Advice}");

    public List<Pin> Of(Coverage coverage) => _pins.FindAll(pin => pin.Options.Bug is null && pin.Purpose == coverage.Name);

    /// <summary>Replaces the stale pins, and saves each at once; false if a search has failed.</summary>
    public bool Renew(IEnumerable<Coverage> coverages, TextWriter output)
    {
        bool isComplete = true;
        foreach (Pin pin in _pins.FindAll(pin => pin.Options.Bug is not null))
        {
            SimulationResult? found = pin.Hunt(5 * Pin.SearchLimit, _ => output.WriteLine($"{pin.Options.Bug}: stale, searching"));
            if (found is null) Fail($"{pin.Options.Bug}: not found; give its pin more seconds or other features");
            else Replace($"{pin.Options.Bug}", [pin], [pin with { Options = found.Options }]);
        }
        foreach (Coverage coverage in coverages)
        {
            List<SimulationResult> runs =
                coverage.Run(Of(coverage), options => Simulation.Run(options), _ => output.WriteLine($"{coverage.Name}: stale, searching"));
            if (runs.Find(run => run.Violations.Count > 0) is { } failed) Fail(SimulationRun.Describe(failed, failed));
            else if (coverage.Unseen(runs) is [_, ..] unseen) Fail($"{coverage.Name}: never seen: {string.Join(", ", unseen)}");
            else Replace(coverage.Name, Of(coverage), [.. coverage.Needed(runs).Select(run => new Pin(run.Options, coverage.Name))]);
        }
        return isComplete;

        void Fail(string problem)
        {
            output.WriteLine(problem);
            isComplete = false;
        }

        void Replace(string name, List<Pin> old, Pin[] renewed)
        {
            _pins.RemoveAll(old.Contains);
            _pins.AddRange(renewed);
            File.WriteAllLines(path, _pins.OrderBy(pin => pin.Options.Bug)
                .Select(pin => $"{pin.Options.Arguments} # {pin.Purpose}".TrimEnd(' ', '#')).Prepend($"# Generated. {Advice}"));
            output.WriteLine($"{name}: seed {string.Join(", ", renewed.Select(pin => pin.Options.Seed))}");
        }
    }
}
