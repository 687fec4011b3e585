namespace Orleans.Raft.Grains;

/// <summary>
/// Makes sure that a fatal error ends the process. Orleans calls <see cref="Environment.FailFast(string)"/>, which can
/// hang in process 1 of an ARM64 container while all other threads go on (dotnet/runtime#120936).
/// </summary>
/// <param name="exitAfter">Ends the process after a time, and returns at once.</param>
internal sealed class BoundedFatalErrorHandler(IFatalErrorHandler orleans, SiloEnd end, Action<TimeSpan> exitAfter)
    : IFatalErrorHandler
{
    /// <summary>Orleans first gives the loggers two seconds.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);

    public bool IsUnexpected(Exception exception) => orleans.IsUnexpected(exception);

    public void OnFatalException(object? sender = null, string? context = null, Exception? exception = null)
    {
        end.Record($"Orleans stops this silo: {context} {exception?.Message}".TrimEnd());
        exitAfter(Limit);
        orleans.OnFatalException(sender, context, exception);
    }
}
