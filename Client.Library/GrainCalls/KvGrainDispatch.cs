using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Client;

/// <summary>Does in a client what Orleans and <c>KvGrain</c> do in a silo: it passes a call's arguments to its method.</summary>
internal static class KvGrainDispatch
{
    /// <returns>The running call, and a function that takes its result once it has succeeded.</returns>
    public static (Task Running, Func<Task, object?> ResultOf) Start(IInvokable call, KvCalls calls)
    {
        return call.GetMethodName() switch
        {
            nameof(IKvGrain.Put) => Started(calls.Put(Bytes(0), Bytes(1), Family(2))),
            nameof(IKvGrain.Get) => Started(calls.Get(Bytes(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Delete) => Started(calls.Delete(Bytes(0), Family(1))),
            nameof(IKvGrain.Append) => Started(calls.Append(Bytes(0), Bytes(1), Family(2))),
            nameof(IKvGrain.CompareAndSet) => Started(calls.CompareAndSet(Bytes(0), Bytes(1), Bytes(2), Family(3))),
            nameof(IKvGrain.Batch) => Started(calls.Batch(At<KvWrite[]>(0))),
            nameof(IKvGrain.Scan) => Started(calls.Scan(At<KvScan>(0))),
            nameof(IKvGrain.DeleteRange) => Started(calls.DeleteRange(At<KvRange>(0), Family(1))),
            nameof(IKvGrain.Count) => Started(calls.Count(At<KvRange>(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Read) => Started(calls.Read(Bytes(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.ReadMany) => Started(calls.ReadMany(At<byte[][]>(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Commit) => Started(calls.Commit(At<KvTransaction>(0))),
            nameof(IKvGrain.GetChanges) => Started(calls.GetChanges(At<KvWatch>(0))),
            var other => throw new NotSupportedException(
                $"This client library does not know IKvGrain.{other}. Use the same version of all Orleans.Raft packages."),
        };

        T At<T>(int index) => (T)call.GetArgument(index)!;
        byte[] Bytes(int index) => At<byte[]>(index);
        KvFamily Family(int index) => At<KvFamily>(index);
    }

    private static (Task, Func<Task, object?>) Started(Task running) => (running, static _ => null);

    private static (Task, Func<Task, object?>) Started<T>(Task<T> running) =>
        (running, static ended => ((Task<T>)ended).Result);
}
