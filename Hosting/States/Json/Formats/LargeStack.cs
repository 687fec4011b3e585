using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace Orleans.Raft.States;

/// <summary>Reading a state takes more stack than writing it, and a thread on Windows has too little for the deepest ones.
/// </summary>
internal static class LargeStack
{
    /// <summary>A level takes about 2 KB. An error takes many times more, because Json.NET rethrows it at each level.</summary>
    private const int Bytes = 64 << 20;

    /// <summary>Json.NET's default limit.</summary>
    private const int SafeDepth = 64;

    /// <summary>An application's error handler may catch the exception, so shortages are counted too.</summary>
    [ThreadStatic] private static int t_shortages;

    [ThreadStatic] private static bool t_isLarge;

    /// <summary>Runs a read. If that lacks room, repeats it on a thread with a large stack.</summary>
    public static T IfNeeded<T>(Func<T> read) => TryRead(read, out T result) ? result : RunOnThread(() =>
    {
        t_isLarge = true;
        return TryRead(read, out T again) ? again : throw new InsufficientExecutionStackException();
    }, Bytes);

    /// <summary>A read inside <see cref="IfNeeded"/> calls this at each level.</summary>
    /// <param name="depth">The levels of JSON so far, or those that Json.NET is about to read. That does not check the stack,
    /// and an overflow ends the process.</param>
    public static void EnsureRoom(int depth = 0)
    {
        if ((depth <= SafeDepth || t_isLarge) && RuntimeHelpers.TryEnsureSufficientExecutionStack()) return;
        t_shortages++;
        throw new InsufficientExecutionStackException();
    }

    public static T RunOnThread<T>(Func<T> work, int stackBytes)
    {
        (T result, ExceptionDispatchInfo? failed) = (default!, null);
#pragma warning disable RS0030 // Only a thread can choose its stack. The caller waits, so the order of events stays the same.
        var thread = new Thread(Run, stackBytes) { IsBackground = true, Name = "Deep state" };
        thread.Start();
        thread.Join();
#pragma warning restore RS0030
        failed?.Throw();
        return result;

        void Run()
        {
            try
            {
                result = work();
            }
            catch (Exception failure)
            {
                failed = ExceptionDispatchInfo.Capture(failure);
            }
        }
    }

    private static bool TryRead<T>(Func<T> read, out T result)
    {
        int before = t_shortages;
        try
        {
            result = read();
        }
        catch (Exception) when (t_shortages != before)
        {
            result = default!;
        }
        return Interlocked.Exchange(ref t_shortages, before) == before;
    }
}
