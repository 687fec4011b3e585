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
    /// <param name="work">Does the work, and receives a callback that shows a step.</param>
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
                    // WaitAsync returns on Ctrl-C immediately, even if the request runs on until its deadline.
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
            throw new ShellException("Canceled", "stopped waiting; the cluster continues with any accepted request; "
                + $"to wait again, or in case the request was not accepted, repeat it, which is safe: {again}");
        }
        catch (UnavailableException failure)
        {
            throw new ShellException(failure.Code, $"{failure.Message} If the cluster accepted the request, it will "
                + $"keep working on it. To finish it, you can safely repeat it: {again}");
        }
        context.Output.Ok();
    }

    /// <summary>Shows steps until closed, then ignores them, because cancelled work may still report steps.</summary>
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
