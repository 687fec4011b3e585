namespace Orleans.Raft.Linearizability;

/// <summary>
/// Searches for a valid order of one part's operations. A configuration is the result of applying ("taking") operations
/// in some order. The search visits the operations' returns in sequence, and keeps every configuration that explains
/// all answers so far. The operation whose return is being visited is "due": only configurations in which it has taken
/// effect are kept. Time and memory therefore depend on the number of configurations at one moment, not on the length
/// of the history.
/// </summary>
/// <remarks>
/// The following reductions keep the number of configurations small. Each is safe because it turns any order that
/// explains the history into an order that the search finds.
/// <list type="number">
/// <item><b>As late as possible.</b> An operation takes effect only in a sequence that ends with the due operation. Any
/// operation ordered after the due one can wait for the next return (Lowe's just-in-time linearization).</item>
/// <item><b>Dead values.</b> A value is <see cref="ValueGraph.Dead"/> if no later answer shows it or a value that can
/// grow from it. All dead values count as one, because none of them explains any answer.</item>
/// <item><b>Unknown writes come just before an operation that needs them.</b> A write of unknown outcome has no return,
/// so it may move later, past all operations that do not touch its key, or be left out. If the next operation
/// overwrites it, it is left out, because nobody saw it. If the next operation is a read, an applied compare-and-set or
/// an append, the write stays in place. Unknown writes therefore form blocks before such operations. A block before a
/// read or a compare-and-set must produce the required value. A block before an append must produce a value that is not
/// dead after the append. Any other block is left out, since every value allows at least what a dead value allows. If a
/// block produces the same value twice, the writes in between are left out. A put or delete can only be the first write
/// of a block.</item>
/// <item><b>Unknown writes with the same effect are interchangeable.</b> Each may be used at any time after its
/// invocation, so it is enough to count them; the oldest goes first. An unspent write need not be used. So if two
/// configurations differ only in the writes that they spent, and one spent no more of any class, the other is dropped.
/// A configuration is also dropped if it spent a put or delete where another spent a compare-and-set with the same
/// result: the put or delete that is left can do all that the compare-and-set could.</item>
/// <item><b>Reads at once.</b> A read in flight whose answer fits the current state is taken at once. A read changes
/// nothing, so a valid order that has the read later stays valid if the read is moved here.</item>
/// <item><b>Dead writes.</b> A write in flight that can only leave a dead value is taken at one of three points: just
/// before another write overwrites it (even a write of unknown outcome), when the key's value is already dead, or at
/// its own return. No answer depends on the key between the dead write and the next overwrite. So the dead write can be
/// delayed until that overwrite or its own return, whichever comes first.</item>
/// <item><b>Unrelated operations wait.</b> An operation is unrelated if it shares no key with the due operation, either
/// directly or through other operations in flight. It commutes with all related operations, so it can be ordered after
/// the due operation.</item>
/// </list>
/// </remarks>
internal sealed class Search
{
    private const int MostInFlight = 128;

    private readonly Preparation _plan;
    private readonly Step?[] _slots = new Step?[MostInFlight];
    private readonly int[] _slotOf;
    private readonly StateTable _states = new();
    private readonly Configurations _seen;
    private readonly Stack<Configuration> _open = new();
    private readonly UnknownBlocks _blocks;
    private Configurations _frontier;
    private Configurations _next;
    private int _slotCount;
    private int _now;
    private int _dueSlot;
    private long _visited;

    public Search(Part part)
    {
        _plan = new Preparation(part);
        _blocks = new UnknownBlocks(_plan);
        _seen = new Configurations(_plan.Classes);
        _frontier = new Configurations(_plan.Classes);
        _next = new Configurations(_plan.Classes);
        _slotOf = new int[part.Entries.Count];
    }

    public PartVerdict Run()
    {
        var nothing = new int[_plan.Part.Keys.Count];
        Array.Fill(nothing, ValueGraph.Absent);
        _frontier.Add(new Configuration(UInt128.Zero, _states.Number(nothing), Spent.Nothing, null));
        for (_now = 0; _now < _plan.Events.Length; _now++)
        {
            (int entry, bool isReturn) = _plan.Events[_now];
            if (!isReturn) Invoke(entry);
            else if (!Return(entry)) return Violation(entry);
        }
        return Verdict(_frontier.Members.First().Trail, null, []);
    }

    private void Invoke(int entry)
    {
        if (_plan.Steps[entry] is not { } step)
        {
            if (_plan.ClassOf[entry] is { } unknown) unknown.Available++;
            return;
        }
        int slot = Array.IndexOf(_slots, null);
        if (slot < 0)
            throw new ArgumentException($"More than {MostInFlight} answered operations overlap at one moment.");
        _slots[slot] = step;
        _slotOf[entry] = slot;
        _slotCount = Math.Max(_slotCount, slot + 1);
    }

    /// <returns>False if no order explains the operation.</returns>
    private bool Return(int entry)
    {
        _dueSlot = _slotOf[entry];
        Step due = _slots[_dueSlot]!;
        UInt128 helpers = Related(due);
        _seen.Clear();
        _next.Clear();
        foreach (Configuration configuration in _frontier.Members) Reach(configuration);
        while (_open.TryPop(out Configuration? configuration))
        {
            for (UInt128 left = helpers & ~configuration.Taken; left != 0; left &= left - 1)
                Take(configuration, (int)UInt128.TrailingZeroCount(left));
        }
        if (_next.Count == 0) return false;
        (_frontier, _next) = (_next, _frontier);
        _slots[_dueSlot] = null;
        return true;
    }

    /// <summary>
    /// Returns a bit mask of the operation that is returning now and the operations in flight that can affect it.
    /// </summary>
    private UInt128 Related(Step due)
    {
        UInt128 related = Bit(_dueSlot);
        var keys = new bool[_plan.Part.Keys.Count];
        foreach (int key in due.Keys) keys[key] = true;
        for (bool grown = true; grown;)
        {
            grown = false;
            for (int slot = 0; slot < _slotCount; slot++)
            {
                if (_slots[slot] is not { } step || (related & Bit(slot)) != 0) continue;
                if (!step.Keys.Any(key => keys[key])) continue;
                related |= Bit(slot);
                foreach (int key in step.Keys) keys[key] = true;
                grown = true;
            }
        }
        for (int slot = 0; slot < _slotCount; slot++)
            if (slot != _dueSlot && _slots[slot] is { } step && IsDead(step)) related &= ~Bit(slot);
        return related;
    }

    /// <summary>Takes all operations that a new configuration can take at once, and stores the result. If the due
    /// operation has taken effect, the result is stored for the next return.</summary>
    private void Reach(Configuration reached)
    {
        _visited++;
        int state = reached.State;
        int[] values = _states[state];
        for (int key = 0; key < values.Length; key++)
        {
            if (values[key] == ValueGraph.Dead || _plan.Graphs[key].NeededUntil(values[key]) >= _now) continue;
            state = _states.With(state, key, ValueGraph.Dead);
        }
        values = _states[state];
        (UInt128 taken, Trail? trail) = (reached.Taken, reached.Trail);
        for (int slot = 0; slot < _slotCount; slot++)
        {
            if (_slots[slot] is not { } step || (taken & Bit(slot)) != 0) continue;
            bool atOnce = step.Kind == StepKind.Observe
                ? Fits(step, values)
                : values[step.Key] == ValueGraph.Dead && IsDead(step);
            if (!atOnce) continue;
            taken |= Bit(slot);
            trail = new Trail(step.Entry, trail);
        }
        Spent spent = reached.Spent.Without(_plan.Classes, _now);
        if ((taken & Bit(_dueSlot)) != 0)
        {
            _next.Add(new Configuration(taken & ~Bit(_dueSlot), state, spent, trail));
            return;
        }
        var configuration = new Configuration(taken, state, spent, trail);
        if (_seen.Add(configuration)) _open.Push(configuration);
    }

    /// <summary>Applies one operation in flight to a configuration, and explores each useful result.</summary>
    private void Take(Configuration origin, int slot)
    {
        Step step = _slots[slot]!;
        int[] values = _states[origin.State];
        switch (step.Kind)
        {
            case StepKind.Observe or StepKind.Exchange:
                Satisfy(origin, slot, step, 0);
                break;
            case StepKind.Overwrite:
                Advance(TakeDeadWrites(origin, slot, step.Key), slot, step.Target);
                break;
            default:
                ValueGraph graph = _plan.Graphs[step.Key];
                int plain = graph.Append(values[step.Key], step.Target);
                if (graph.NeededUntil(plain) < _now) Advance(origin, slot, ValueGraph.Dead);
                foreach (var (before, after) in graph.EdgesOf(step.Target))
                {
                    if (graph.NeededUntil(after) < _now) continue;
                    foreach (Configuration led in Lead(origin, slot, step.Key, before))
                        Advance(led, slot, after);
                }
                break;
        }
    }

    /// <summary>
    /// Gives each key the value that an operation requires, by inserting writes of unknown outcome where necessary.
    /// Then takes the operation.
    /// </summary>
    private void Satisfy(Configuration origin, int slot, Step step, int need)
    {
        if (need == step.Needs.Length)
        {
            if (step.Kind == StepKind.Exchange) Advance(origin, slot, step.Target);
            else Reach(origin with { Taken = origin.Taken | Bit(slot), Trail = new Trail(step.Entry, origin.Trail) });
            return;
        }
        (int key, int node) = step.Needs[need];
        foreach (Configuration led in Lead(origin, slot, key, node))
            Satisfy(led with { State = _states.With(led.State, key, node) }, slot, step, need + 1);
    }

    /// <summary>
    /// Finds all ways to give a key a value, with or without a block (a sequence of writes of unknown outcome). A block
    /// that begins with a put or delete is useful even if the key already has the value: writes in flight whose values
    /// nobody reads can be ordered just before it.
    /// </summary>
    private List<Configuration> Lead(Configuration origin, int slot, int key, int node)
    {
        int present = _states[origin.State][key];
        Configuration overwritten = TakeDeadWrites(origin, slot, key);
        bool sameTaken = overwritten.Taken == origin.Taken;
        List<Configuration> found = present == node ? [origin] : _blocks.Lead(origin, key, present, node, sameTaken);
        if (!sameTaken) found.AddRange(_blocks.Lead(overwritten, key, ValueGraph.Dead, node, true));
        return found;
    }

    private void Advance(Configuration origin, int slot, int node)
    {
        Step step = _slots[slot]!;
        Reach(origin with
        {
            Taken = origin.Taken | Bit(slot),
            State = _states.With(origin.State, step.Key, node),
            Trail = new Trail(step.Entry, origin.Trail),
        });
    }

    /// <summary>
    /// Just before a key is overwritten, applies its writes in flight whose values no later answer shows.
    /// </summary>
    private Configuration TakeDeadWrites(Configuration origin, int except, int key)
    {
        (UInt128 taken, Trail? trail) = (origin.Taken, origin.Trail);
        for (int slot = 0; slot < _slotCount; slot++)
        {
            if (slot == except || _slots[slot] is not { } step || (taken & Bit(slot)) != 0) continue;
            if (step.Kind == StepKind.Observe || step.Key != key || !IsDead(step)) continue;
            taken |= Bit(slot);
            trail = new Trail(step.Entry, trail);
        }
        return taken == origin.Taken ? origin : origin with { Taken = taken, Trail = trail };
    }

    /// <summary>Whether a write leaves a dead value, regardless of the key's previous value.</summary>
    private bool IsDead(Step step)
    {
        if (step.Kind == StepKind.Overwrite)
            return step.Target == ValueGraph.Dead || _plan.Graphs[step.Key].NeededUntil(step.Target) < _now;
        if (step.Kind != StepKind.Append) return false;
        ValueGraph graph = _plan.Graphs[step.Key];
        foreach (var (_, after) in graph.EdgesOf(step.Target))
            if (graph.NeededUntil(after) >= _now) return false;
        return true;
    }

    private static bool Fits(Step step, int[] values)
    {
        foreach (var (key, node) in step.Needs)
            if (values[key] != node) return false;
        return true;
    }

    private static UInt128 Bit(int slot) => UInt128.One << slot;

    private PartVerdict Violation(int entry)
    {
        Step misfit = _plan.Steps[entry]!;
        Trail? longest = null;
        var possible = new SortedSet<string>(StringComparer.Ordinal);
        foreach (Configuration configuration in _seen.Members)
        {
            if ((configuration.Trail?.Length ?? 0) > (longest?.Length ?? -1)) longest = configuration.Trail;
            int[] values = _states[configuration.State];
            possible.Add(string.Join(", ", misfit.Keys.Distinct().Select(key =>
                $"{_plan.Part.Keys[key]} = {_plan.Graphs[key].Describe(values[key])}")));
        }
        return Verdict(longest, _plan.Part.Entries[entry], [.. possible.Take(8)]);
    }

    private PartVerdict Verdict(Trail? trail, HistoryEntry? misfit, IReadOnlyList<string> possible)
    {
        var order = new HistoryEntry[trail?.Length ?? 0];
        for (; trail is not null; trail = trail.Previous) order[trail.Length - 1] = _plan.Part.Entries[trail.Entry];
        return new PartVerdict(_plan.Part.Partition, _plan.Part.Keys, _plan.Part.Entries.Count, order, misfit, possible,
            _visited);
    }
}
