namespace Orleans.Raft.Linearizability;

internal enum StepKind
{
    /// <summary>
    /// Requires certain values and changes nothing: a get, a scan, a compare-and-set that was not applied.
    /// </summary>
    Observe,

    /// <summary>Sets a value, whatever was there: a put, a delete.</summary>
    Overwrite,

    /// <summary>Extends whatever is there.</summary>
    Append,

    /// <summary>Needs one value and sets another: a compare-and-set that was applied.</summary>
    Exchange,
}

/// <summary>An answered operation, encoded as numbers.</summary>
/// <param name="Entry">Its place in the part.</param>
/// <param name="Keys">The keys it touches.</param>
/// <param name="Needs">The values that its answer requires; <see cref="Impossible"/> if no value explains the
/// answer.</param>
/// <param name="Target">The value that it sets. For an append, the number of the suffix.</param>
internal sealed record Step(int Entry, StepKind Kind, int[] Keys, (int Key, int Node)[] Needs, int Target)
{
    /// <summary>A value that no order of operations produces.</summary>
    public const int Impossible = -1;

    public int Key => Keys[0];
}

/// <summary>
/// Operations of unknown outcome that would do the same to the same key, in order of invocation. They are
/// interchangeable: only how many are spent (already placed in the order) matters.
/// </summary>
internal sealed record UnknownClass(int Number, StepKind Kind, int Key, int From, int Target)
{
    public List<int> Entries { get; } = [];

    /// <summary>How many have been invoked so far.</summary>
    public int Available { get; set; }

    /// <summary>After this event position, none of these operations can help to explain an answer.</summary>
    public int UsefulUntil { get; set; }
}

/// <summary>How many operations of each unknown class have already been placed in the order. Immutable.</summary>
internal sealed class Spent
{
    public static readonly Spent Nothing = new([]);

    private readonly (int Class, int Count)[] _counts;

    private Spent((int Class, int Count)[] counts) => _counts = counts;

    public int Of(int number)
    {
        foreach (var (other, count) in _counts)
            if (other == number) return count;
        return 0;
    }

    public Spent With(int number)
    {
        int place = 0;
        while (place < _counts.Length && _counts[place].Class < number) place++;
        if (place < _counts.Length && _counts[place].Class == number)
        {
            var same = ((int, int)[])_counts.Clone();
            same[place] = (number, _counts[place].Count + 1);
            return new Spent(same);
        }
        return new Spent([.. _counts.AsSpan(0, place), (number, 1), .. _counts.AsSpan(place)]);
    }

    /// <summary>Drops the classes that can no longer help to explain an answer.</summary>
    public Spent Without(List<UnknownClass> classes, int now)
    {
        foreach (var (number, _) in _counts)
        {
            if (classes[number].UsefulUntil >= now) continue;
            var left = Array.FindAll(_counts, count => classes[count.Class].UsefulUntil >= now);
            return left.Length == 0 ? Nothing : new Spent(left);
        }
        return this;
    }

    /// <summary>
    /// Whether this instance's unspent operations can do everything that the other instance's unspent operations can.
    /// This instance must not have spent more of any class. The exception is a compare-and-set, if the other instance
    /// spent a put or delete with the same result instead.
    /// </summary>
    public bool IsWithin(Spent other, List<UnknownClass> classes)
    {
        foreach (var (number, count) in _counts)
        {
            if (count <= other.Of(number)) continue;
            UnknownClass more = classes[number];
            if (more.Kind != StepKind.Exchange || MissingTo(other, classes, more) > 0) return false;
        }
        return true;
    }

    /// <summary>Counts the extra compare-and-sets with a given result that were spent here, minus the extra puts or
    /// deletes with that result that the other spent.</summary>
    private int MissingTo(Spent other, List<UnknownClass> classes, UnknownClass like)
    {
        int missing = 0;
        foreach (var (number, count) in _counts)
        {
            UnknownClass mine = classes[number];
            if (mine.Kind == StepKind.Exchange && mine.Key == like.Key && mine.Target == like.Target)
                missing += Math.Max(0, count - other.Of(number));
        }
        foreach (var (number, count) in other._counts)
        {
            UnknownClass theirs = classes[number];
            if (theirs.Kind == StepKind.Overwrite && theirs.Key == like.Key && theirs.Target == like.Target)
                missing -= Math.Max(0, count - Of(number));
        }
        return missing;
    }
}

/// <summary>The order found so far, last operation first; shared between configurations.</summary>
internal sealed class Trail(int entry, Trail? previous)
{
    public int Entry { get; } = entry;

    public Trail? Previous { get; } = previous;

    public int Length { get; } = (previous?.Length ?? 0) + 1;
}

/// <summary>The result of applying operations in some order.</summary>
/// <param name="Taken">Which of the operations in flight have taken effect, by slot.</param>
/// <param name="State">The value of each key, as an index into the table of states.</param>
internal sealed record Configuration(UInt128 Taken, int State, Spent Spent, Trail? Trail);
