namespace Orleans.Raft.Server;

/// <summary>Runs an application's constructors, accessors, converters and binders, which may throw anything.</summary>
internal static class ApplicationCode
{
    /// <returns>Null if the work succeeds.</returns>
    public static Exception? FailureOf(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            return failure;
        }
    }
}
