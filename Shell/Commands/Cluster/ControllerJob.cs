using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Asks the cluster's controller for a change, and shows its progress until it is done.</summary>
internal static class ControllerJob
{
    /// <summary>Sends the request, shows the steps, and prints OK.</summary>
    /// <param name="again">The command that the user can type to resume watching or to repeat the request.</param>
    public static Task RunAsync(ShellContext context, AdministrationRequest request, string again,
        CancellationToken cancellationToken) => RunAsync(context, again, tell => context.Administration.CompleteAsync(
            request, context.Options.TimeProvider, tell, cancellationToken), cancellationToken);

    /// <param name="again">The command that the user can type to resume watching or to repeat the request.</param>
    /// <param name="work">Gets a function that shows a step.</param>
    public static async Task RunAsync(ShellContext context, string again, Func<Action<string>, Task> work,
        CancellationToken cancellationToken)
    {
        try
        {
            await context.Output.WithStepsAsync(again, async tell =>
            {
                var steps = new Steps(tell);
                try
                {
                    // The attempt ends by its deadline, but a user who presses Ctrl-C does not have to wait for that.
                    await work(steps.Tell).WaitAsync(cancellationToken);
                }
                finally
                {
                    steps.Close();
                }
            });
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new ShellException("Canceled", "no longer watched; the cluster goes on with what it has taken on; "
                + $"to watch it again, or should it not have been taken on, repeat it, which is safe: {again}");
        }
        catch (UnavailableException failure)
        {
            throw new ShellException(failure.Code, $"{failure.Message} Should the cluster have taken it on, it goes on "
                + $"with it; to see it through, repeat it, which is safe: {again}");
        }
        context.Output.Ok();
    }

    /// <summary>Shows steps until it is closed. Work that was cancelled may still report some.</summary>
    private sealed class Steps(Action<string> tell)
    {
        private readonly Lock _lock = new();
        private bool _isClosed;

        public void Tell(string step)
        {
            lock (_lock)
            {
                if (!_isClosed) tell(step);
            }
        }

        public void Close()
        {
            lock (_lock) _isClosed = true;
        }
    }
}
