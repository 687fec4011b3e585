using Orleans.Raft.Extensions;

namespace Orleans.Raft.Simulator;

/// <summary>An event of a simulation. Its number is its content.</summary>
/// <param name="Source">The producer or state whose events must keep their order.</param>
internal sealed record SimulatedEvent(int Number, StreamName Stream, object Source)
{
    /// <summary>Whether its publish was acknowledged, or its change was stored.</summary>
    public bool MustArrive { get; set; }

    /// <summary>Whether its publish got no answer.</summary>
    public bool MayArrive { get; set; }

    /// <summary>Whether it may have been stored after later events of its source.</summary>
    public bool MayBeLate { get; set; }

    /// <summary>Where a subscriber first found it.</summary>
    public EventPosition? Position { get; set; }

    public override string ToString() => $"the event {Number} of {Stream}";
}

/// <summary>The model of all events: which must arrive, which may, and in which order.</summary>
internal sealed class EventLedger(Action<string> violation)
{
    private readonly List<SimulatedEvent> _events = [];
    private readonly List<string> _losses = [];

    public IReadOnlyList<SimulatedEvent> Events => _events;

    public SimulatedEvent Add(StreamName stream, object source)
    {
        _events.Add(new SimulatedEvent(_events.Count, stream, source));
        return _events[^1];
    }

    public void NoteLoss(string message) => _losses.Add(message);

    public bool HasLogged(StreamName lossOf) => _losses.Exists(loss => loss.Contains($" {lossOf} ", StringComparison.Ordinal));

    public void NoteFound(SimulatedEvent found, EventPosition position)
    {
        if ((found.Position ??= position) != position) violation($"{found} is in its queue twice");
    }

    /// <summary>Call it when every outcome is known.</summary>
    public void CheckEnd()
    {
        SimulatedEvent[] found = [.. _events.Where(one => one.Position is not null)];
        foreach (SimulatedEvent one in found.Where(one => !one.MustArrive && !one.MayArrive))
            violation($"{one} describes a change that was never stored");
        foreach (SimulatedEvent[] series in found.Where(one => !one.MayBeLate)
            .GroupBy(one => (one.Stream, one.Source), (_, events) => events.ToArray()))
        {
            foreach ((SimulatedEvent earlier, SimulatedEvent later) in series.Zip(series.Skip(1)))
                if (later.Position!.Value.IsBefore(earlier.Position!.Value)) violation($"{later} has overtaken {earlier}");
        }
    }
}
