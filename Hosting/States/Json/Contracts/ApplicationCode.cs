namespace Orleans.Raft.States;

/// <summary>Runs an application's constructors, accessors, converters and binders, which may throw anything.</summary>
internal static class ApplicationCode
{
    /// <returns>The default if the work fails.</returns>
    public static T? ResultOf<T>(Func<T> work)
    {
        T? result = default;
        FailureOf(() => result = work());
        return result;
    }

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
