using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>Describes the types of stream events like those of states, so that a start compares them too. Thread-safe.
/// </summary>
internal sealed class EventTypes(IServiceProvider services, BuildRecord build) : IEventTypes
{
    private readonly ConcurrentDictionary<Type, bool> _described = new();

    private StateCodecs Codecs => field ??= ((StateJson)services.GetRequiredKeyedService<IGrainStorageSerializer>(
        OrleansRaftStateOptions.JsonSerializerKey)).Codecs;

    public void Add(object? item)
    {
        if (item?.GetType() is not { } type || _described.ContainsKey(type)) return;
        var types = DeclaredTypes.Empty(Codecs, services);
        types.Add(type);
        types.Describe();
        _described[type] = true;
    }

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

    public async ValueTask SaveAsync(CancellationToken token)
    {
        await RequireAcceptedAsync(token);
        try
        {
            await Codecs.Names.SaveAsync(token);
        }
        catch (OutcomeUnknownException failure)
        {
            // The caller's event has not been sent.
            throw new UnavailableException(failure.Message);
        }
    }
}
