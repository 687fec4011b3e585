using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Refuses a silo that has a stream provider, but not the grain storage of the same name that has moved into the store.
/// Orleans would look for the subscriptions in <c>PubSubStore</c>, and find none.
/// </summary>
internal sealed partial class MovedSubscriptionsCheck(IServiceProvider services,
    IServiceProviderIsKeyedService registered, ILogger<MovedSubscriptionsCheck> logger) : IStartCheck
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (Type.GetType("Orleans.Streams.IStreamProvider, Orleans.Streaming") is not { } streams) return;
        try
        {
            await foreach (MoveRows move in
                MoveRows.ListAsync(services.GetStore(), services.GetRequiredService<RecordStore>(), cancellationToken))
            {
                if (move.Keys.Service != ProviderKeys.Part(services.GetCluster().ServiceId)
                    || ProviderKeys.TextOf(move.Keys.Provider) is not { } name || !registered.IsKeyedService(streams, name)
                    || registered.IsKeyedService(typeof(IGrainStorage), name)) continue;
                throw new OrleansConfigurationException(
                    $"The subscriptions of the stream provider '{name}' have moved with "
                    + $"the grain storage of that name, which this silo lacks. Add AddOrleansRaftGrainStorage(\"{name}\").");
            }
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }
    }

    [LoggerMessage(561, LogLevel.Information, "This silo starts without checking that it has the grain storages of moved "
        + "subscriptions. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
