namespace Orleans.Raft.Simulator;

/// <summary>The events of one append, and the place at which their writer saw the log end.</summary>
internal sealed class Append(int generation, int start, int[] events)
{
    public int Generation => generation;

    public int Start => start;

    public int[] Events => events;

    /// <summary>Null until the writer has got an answer, or somebody has read one of the events.</summary>
    public bool? IsStored { get; set; }

    public override string ToString() => $"the append of {events.Length} events at {generation}/{start}";
}

/// <summary>What the activations of one grain have learned about its log. Every event has a number of its own.</summary>
internal sealed class LogModel(string prefix, Action<string> violation)
{
    private readonly List<Append> _appendOfEvent = [];
    private readonly Dictionary<(int Generation, int Index), int> _stored = [];

    public string Prefix => prefix;

    /// <summary>The furthest end that any activation has seen.</summary>
    public (int Generation, int Count) End { get; private set; }

    /// <summary>How many activations still repeat an append.</summary>
    public int OpenAppends { get; set; }

    public static long Apply(long state, int number) => unchecked((state * 1_000_003) + number + 1);

    public void Violation(string what) => violation($"in the event log {prefix}, {what}");

    public Append Begin(int generation, int start, int count)
    {
        var append = new Append(generation, start, [.. Enumerable.Range(_appendOfEvent.Count, count)]);
        _appendOfEvent.AddRange(Enumerable.Repeat(append, count));
        return append;
    }

    public void NoteOutcome(Append append, bool isStored)
    {
        if (append.IsStored == !isStored) Violation($"{append} is stored, but its writer was told to repeat it");
        append.IsStored = isStored;
        if (!isStored) return;
        foreach ((int offset, int number) in append.Events.Index())
        {
            (int, int) place = (append.Generation, append.Start + offset);
            if (!_stored.TryAdd(place, number) && _stored[place] != number) Violation($"{append} has replaced another");
        }
    }

    public void NoteRead(int generation, int index, int number)
    {
        Append append = _appendOfEvent[number];
        NoteOutcome(append, isStored: true);
        if (_stored.GetValueOrDefault((generation, index), -1) != number)
            Violation($"an event of {append} is at {generation}/{index}");
    }

    /// <param name="least">The <see cref="End"/> before the call that has shown this one.</param>
    public void NoteEnd((int Generation, int Count) end, (int Generation, int Count) least)
    {
        if (end.CompareTo(least) < 0) Violation($"the end has gone back from {least} to {end}");
        if (end.CompareTo(End) > 0) End = end;
    }

    /// <summary>Checks a state that an activation has made of events or of a snapshot.</summary>
    public void NoteState(int generation, int count, long state)
    {
        int[] events = [.. Enumerable.Range(0, count).Select(index => _stored.GetValueOrDefault((generation, index), -1))];
        if (events.Aggregate(0L, Apply) != state) Violation($"the state at {generation}/{count} is not that of its events");
        else if (events is [.., var last] && _appendOfEvent[last].Events[^1] != last)
            Violation($"only a part of {_appendOfEvent[last]} counts");
    }
}
