namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Lets a process whose start is refused end with the reason and the exit code 1, unless the application catches the
/// exception. The runtime would print a stack, abort with 134, and perhaps write a crash dump.
/// </summary>
internal static class RefusalExit
{
    private const string TextKey = "Orleans.Raft.Refusal";

    private static int s_isSubscribed;

    /// <param name="text">The last line of the process.</param>
    public static void Mark(Exception refusal, string text)
    {
        refusal.Data[TextKey] = text;
        if (Interlocked.Exchange(ref s_isSubscribed, 1) == 0) AppDomain.CurrentDomain.UnhandledException += End;
    }

    /// <summary>Marks an exception that ends a client's start, and returns it.</summary>
    public static Exception OfClient(Exception refusal)
    {
        Mark(refusal, $"This client does not start. {refusal.Message}");
        return refusal;
    }

    /// <returns>Null unless the failure, or the only one that it gathers, is marked.</returns>
    public static string? FindText(Exception failure) => failure.Data[TextKey] as string
        ?? (failure is AggregateException { InnerExceptions: [var only] } ? FindText(only) : null);

    /// <summary>The process ends in any case. The handlers that the application has added have run by now.</summary>
    private static void End(object sender, UnhandledExceptionEventArgs crash)
    {
        if (crash.ExceptionObject is not Exception failure || FindText(failure) is not { } text) return;
        Console.Error.WriteLine(text);
        Environment.Exit(1);
    }
}
