namespace Orleans.Raft.Storage;

/// <summary>Waits out a lack of file descriptors, as when a burst of connections has taken them all.</summary>
#pragma warning disable RS0030 // Only threads that make blocking file calls use this class.
internal static class FileShortage
{
    // ENFILE and EMFILE have these numbers on Linux and macOS.
    private const int SystemLimit = 23;
    private const int ProcessLimit = 24;

    private const int PauseMilliseconds = 20;

    /// <summary>These take a minute. A longer shortage is a leak, which only a restart cures.</summary>
    private const int MostPauses = 3000;

    public static bool IsCause(Exception? failure) => failure is IOException { HResult: SystemLimit or ProcessLimit };

    /// <summary>Marks a failure whose code is lost as a lack of file descriptors.</summary>
    public static void Mark(IOException failure) => failure.HResult = ProcessLimit;

    /// <summary>Whether a call should be repeated after this failure. If so, this has waited a moment.</summary>
    /// <param name="pauses">How often the call has waited so far.</param>
    public static bool WaitsAfter(Exception failure, ref int pauses)
    {
        if (!IsCause(failure) || ++pauses > MostPauses) return false;
        Thread.Sleep(PauseMilliseconds);
        return true;
    }

    /// <summary>Runs a call that is safe to repeat.</summary>
    public static T Run<T>(Func<T> call)
    {
        for (int pauses = 0; ;)
        {
            try
            {
                return call();
            }
            catch (IOException failure)
            {
                if (!WaitsAfter(failure, ref pauses)) throw;
            }
        }
    }
}
#pragma warning restore RS0030
