using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reports the failure of work that takes several commits. Most exceptions of the store promise that nothing
/// was changed, which holds only for the first of those commits.</summary>
internal static class PartialChange
{
    /// <param name="count">How much has been changed so far.</param>
    /// <param name="done">Follows that number in the message, as in "rows restored".</param>
    /// <exception cref="OutcomeUnknownException">The work has failed after it had changed something.</exception>
    public static async Task RunAsync(Func<long> count, string done, Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (KeyValueException failure) when (count() > 0)
        {
            throw new OutcomeUnknownException($"The request has stopped with {count()} {done}. Repeat it for the rest. "
                + $"Its last step failed: {failure.Message}", failure);
        }
    }
}
