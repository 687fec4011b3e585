using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.States;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Orleans lets each transaction change a copy of its state. This copy keeps the stored members that the
/// state's classes lack.</summary>
internal sealed class TransactionalCopier<T>(DeepCopier<T> copier,
    [FromKeyedServices(OrleansRaftStateOptions.JsonSerializerKey)] IGrainStorageSerializer serializer)
    : ITransactionDataCopier<T>
{
    public T DeepCopy(T original) => serializer is StateJson json && json.Codecs.Unknown.HasLeftOut(original)
        ? json.Copy(original)
        : copier.Copy(original)!;
}
