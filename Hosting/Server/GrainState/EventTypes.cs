using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Records the types of stream events like those of states, so that a start compares them too. Thread-safe.
/// </summary>
internal sealed class EventTypes(ITypeCheck types, BuildRecord build) : IEventTypes
{
    public async ValueTask RequireAcceptedAsync(CancellationToken token)
    {
        try
        {
            await build.RequireStoredAsync(token);
        }
        catch (Exception refusal) when (refusal is InvalidOperationException or OrleansConfigurationException)
        {
            // This silo is about to stop, and another one can take the event. It must not become a dead letter.
            throw new UnavailableException(refusal.Message);
        }
    }

    public async ValueTask RequireRecordedAsync(Type type, CancellationToken token)
    {
        await RequireAcceptedAsync(token);
        try
        {
            await types.RequireWritableAsync(new(type, StoredFormat.Binary), token);
        }
        catch (OutcomeUnknownException failure)
        {
            // The caller's event has not been sent.
            throw new UnavailableException(failure.Message);
        }
    }
}
