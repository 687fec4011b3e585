using Microsoft.Extensions.DependencyInjection;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Lets an activation answer for a transaction only while it owns the state that manages it.</summary>
/// <remarks>
/// A participant that waits too long pings the manager. Orleans' manager cancels every transaction that it does not
/// know, from memory. An activation that another has replaced would thus cancel a part of what the other committed.
/// </remarks>
internal sealed class OwningManager(IGrainContext activation) : ITransactionManagerExtension
{
    // Orleans names a manager after its state.
    private readonly Dictionary<string, StateOwner> _owners = [];

    private ITransactionManagerExtension Manager => field ??= (ITransactionManagerExtension)activation
        .ActivationServices.GetRequiredKeyedService<IGrainExtension>(typeof(ITransactionManagerExtension));

    /// <summary>Puts this class in front of the activation's manager. A call filter would slow all grains.</summary>
    public static void Guard(IGrainContext activation, string stateName, StateOwner owner)
    {
        if (activation.GetComponent<ITransactionManagerExtension>() is not OwningManager manager)
            activation.SetComponent<ITransactionManagerExtension>(manager = new OwningManager(activation));
        manager._owners[stateName] = owner;
    }

    public Task Ping(string resourceId, Guid transactionId, DateTime timeStamp, ParticipantId resource) =>
        Ping(resourceId, transactionId, timeStamp, resource, CancellationToken.None);

    public async Task Ping(string resourceId, Guid transactionId, DateTime timeStamp, ParticipantId resource,
        CancellationToken cancellationToken)
    {
        // A transaction has used its manager's state before it prepares. An activation that takes the state after
        // this check can therefore not commit it.
        if (_owners.TryGetValue(resourceId, out StateOwner? owner) && !await owner.ConfirmAsync(cancellationToken))
            return;
        await Manager.Ping(resourceId, transactionId, timeStamp, resource, cancellationToken);
    }

    public Task<TransactionalStatus> PrepareAndCommit(string resourceId, Guid transactionId, AccessCounter accessCount,
        DateTime timeStamp, List<ParticipantId> writeResources, int totalParticipants) =>
        Manager.PrepareAndCommit(resourceId, transactionId, accessCount, timeStamp, writeResources, totalParticipants);

    public Task<TransactionalStatus> PrepareAndCommit(string resourceId, Guid transactionId, AccessCounter accessCount,
        DateTime timeStamp, List<ParticipantId> writeResources, int totalParticipants,
        CancellationToken cancellationToken) => Manager.PrepareAndCommit(
        resourceId, transactionId, accessCount, timeStamp, writeResources, totalParticipants, cancellationToken);

    public Task Prepared(string resourceId, Guid transactionId, DateTime timestamp, ParticipantId resource,
        TransactionalStatus status) => Manager.Prepared(resourceId, transactionId, timestamp, resource, status);

    public Task Prepared(string resourceId, Guid transactionId, DateTime timestamp, ParticipantId resource,
        TransactionalStatus status, CancellationToken cancellationToken) =>
        Manager.Prepared(resourceId, transactionId, timestamp, resource, status, cancellationToken);
}
