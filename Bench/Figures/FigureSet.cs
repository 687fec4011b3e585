namespace Orleans.Raft.Bench;

/// <summary>All measurements behind the figures. A part that was not measured has empty samples.</summary>
internal sealed class FigureSet
{
    private readonly SortedDictionary<(string Host, LoadKind Kind, int Clients), LoadSamples> _loads = [];

    /// <summary>Median times of a flush while one file is flushed, in milliseconds.</summary>
    public Samples FlushOne { get; } = new();

    /// <summary>Median times of a flush while three files are flushed at once, in milliseconds.</summary>
    public Samples FlushThree { get; } = new();

    public Samples CorePerSecond { get; } = new();

    /// <summary>See <see cref="CoreResult"/>: bytes allocated beyond an entry's payload and its slots in the
    /// logs.</summary>
    public Samples CoreOtherBytesPerEntry { get; } = new();

    /// <summary>The number of keys in the measurement of memory.</summary>
    public int MemoryKeys { get; init; } = 1_000_000;

    public Samples ResidentGigabytes { get; } = new();

    public Samples RestartSeconds { get; } = new();

    /// <summary>Every load that was run, in order of host, kind and clients.</summary>
    public IEnumerable<((string Host, LoadKind Kind, int Clients) Load, LoadSamples Samples)> Loads =>
        _loads.Select(pair => (pair.Key, pair.Value));

    /// <summary>The samples of a load; they are empty if it was not run.</summary>
    public LoadSamples Of(string host, LoadKind kind, int clients) =>
        _loads.TryGetValue((host, kind, clients), out LoadSamples? samples) ? samples : new LoadSamples();

    public void Add(string host, LoadKind kind, int clients, Measurement run)
    {
        if (!_loads.TryGetValue((host, kind, clients), out LoadSamples? samples))
            _loads[(host, kind, clients)] = samples = new LoadSamples();
        samples.Add(run);
    }
}
