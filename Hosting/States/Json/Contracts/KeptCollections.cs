namespace Orleans.Raft.States;

/// <summary>Decides about candidates: collections that a constructor has put in place of stored ones, with the same items.
/// Only the instance's own copy is kept.</summary>
/// <remarks>A read that meets a candidate is repeated. A candidate that two reads meet is static.</remarks>
internal sealed class KeptCollections
{
    /// <summary>Json.NET passes no context to a constructor. Null while a value is read only as a check.</summary>
    [ThreadStatic]
    private static KeptCollections? t_current;

    /// <summary>For each candidate, the first read that met it, and the one stored collection that it may replace.</summary>
    private Dictionary<object, (int Read, object Stored)>? _candidates;
    private int _read;

    /// <param name="read">Reads a whole state, on this thread.</param>
    public static T ReadUnshared<T>(Func<T> read)
    {
        (KeptCollections? outer, KeptCollections current) = (t_current, new());
        t_current = current;
        try
        {
            try
            {
                T first = read();
                if (current._candidates is null) return first;
            }
            catch (Exception failure) when (current._candidates is not null && failure is not InsufficientExecutionStackException)
            {
                // A twin may have upset a setter. This read meets the other candidates without twins, or reports the error.
                current._read++;
                read();
            }
            current._read++;
            return read();
        }
        finally
        {
            t_current = outer;
        }
    }

    /// <summary>Whether this read will be discarded, and its objects may refer to a twin instead of their holder.</summary>
    public static bool DiscardsFirstRead => t_current is { _read: 0, _candidates: not null };

    /// <summary>Keeps these stored values from replacing any other.</summary>
    public static void Reserve(IEnumerable<object?> stored)
    {
        if (t_current is not { _read: > 0 } current) return;
        foreach (object value in stored.OfType<object>()) current._candidates!.TryAdd(value, (current._read, value));
    }

    /// <summary>Even the first read keeps a candidate that is not known to be static: callbacks may need its views.</summary>
    /// <param name="twinHasIt">Asked only in the first read, which is discarded together with whatever refers to the twin.</param>
    public static bool TryKeep(object candidate, object stored, Func<bool> twinHasIt)
    {
        if (candidate is string || t_current is not { } current) return true;
        (current._candidates ??= new(ReferenceEqualityComparer.Instance)).TryAdd(candidate, (current._read, stored));
        return current._candidates[candidate] == (current._read, stored) && (current._read > 0 || !twinHasIt());
    }
}
