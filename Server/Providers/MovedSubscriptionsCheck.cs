using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// Refuses a silo that has a stream provider, but not the grain storage of the same name that earlier silos had.
/// Orleans would look for the subscriptions in <c>PubSubStore</c>, and find none.
/// </summary>
internal sealed partial class MovedSubscriptionsCheck(IServiceProvider services, OtherProviders others,
    IServiceProviderIsKeyedService registered, ILogger<MovedSubscriptionsCheck> logger) : IStartCheck
{
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (Type.GetType("Orleans.Streams.IStreamProvider, Orleans.Streaming") is not { } streams) return;
        string service = ProviderKeys.Part(services.GetCluster().ServiceId);
        try
        {
            await foreach (MoveRows move in
                MoveRows.ListAsync(services.GetStore(), services.GetRequiredService<RecordStore>(), cancellationToken))
            {
                if (LackingStorage(move.Keys.Service, move.Keys.Provider) is not { } name) continue;
                throw new OrleansConfigurationException(
                    $"The subscriptions of the stream provider '{name}' have moved with "
                    + $"the grain storage of that name, which this silo lacks. Add AddOrleansRaftGrainStorage(\"{name}\").");
            }
            await foreach (ElsewhereRow row in ElsewhereRow.ListUnmovedAsync(services.GetStore(), cancellationToken))
            {
                if (LackingStorage(row.Service, row.Name) is not { } name || others.BeginningEmpty.Contains(name)) continue;
                throw new OrleansConfigurationException(
                    $"The subscriptions of the stream provider '{name}' are in another provider's grain storage of that name, "
                    + $"which this silo lacks. Add that storage and MoveIntoOrleansRaft(\"{name}\"). "
                    + OtherProviders.HowToBeginEmpty(name));
            }
        }
        catch (KeyValueException failure)
        {
            LogNotChecked(logger, failure.Message);
        }

        string? LackingStorage(string ofService, string storage) => ofService == service
            && ProviderKeys.TextOf(storage) is { } name && registered.IsKeyedService(streams, name)
            && !registered.IsKeyedService(typeof(IGrainStorage), name) ? name : null;
    }

    [LoggerMessage(561, LogLevel.Information, "This silo starts without checking that it has the grain storages of moved "
        + "subscriptions. {Reason}")]
    private static partial void LogNotChecked(ILogger logger, string reason);
}
