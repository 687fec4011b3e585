using Xunit;

namespace Orleans.Raft.Testing;

/// <summary>Counts the bytes that a piece of work allocates on the calling thread.</summary>
/// <remarks>
/// The work runs twice, and only the second run counts. The first use of a class can make the runtime grow its table
/// of static fields by up to 128 KB, and the runtime charges that to the thread. Which class pays depends on the tests
/// that ran before.
/// </remarks>
public static class Allocations
{
    /// <summary>If the first run exceeds the second by more than this, the work has filled a pool or a cache.</summary>
    private const long FirstRunMostExtraBytes = 1 << 20;

    /// <summary>For work that can be repeated.</summary>
    public static long Of(Action work) => OfPrepared(() => work);

    /// <summary>For work that changes what it runs on.</summary>
    /// <param name="prepare">Sets up one run and returns its work. What it allocates does not count.</param>
    public static long OfPrepared(Func<Action> prepare)
    {
        long first = Measure(prepare()), second = Measure(prepare());
        Assert.True(first - second <= FirstRunMostExtraBytes, $"The runs allocated {first} and then {second} bytes.");
        return second;
    }

    private static long Measure(Action work)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        work();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }
}
