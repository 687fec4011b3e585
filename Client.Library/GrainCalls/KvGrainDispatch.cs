using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Client;

/// <summary>Does in a client what Orleans and <c>KvGrain</c> do in a silo: it passes a call's arguments to its method.</summary>
internal static class KvGrainDispatch
{
    public static Task RunAsync(IOutgoingGrainCallContext call, KvCalls calls)
    {
        return call.MethodName switch
        {
            nameof(IKvGrain.Put) => EndAsync(call, calls.Put(Bytes(0), Bytes(1), Family(2))),
            nameof(IKvGrain.Get) => EndAsync(call, calls.Get(Bytes(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Delete) => EndAsync(call, calls.Delete(Bytes(0), Family(1))),
            nameof(IKvGrain.Append) => EndAsync(call, calls.Append(Bytes(0), Bytes(1), Family(2))),
            nameof(IKvGrain.CompareAndSet) => EndAsync(call, calls.CompareAndSet(Bytes(0), Bytes(1), Bytes(2), Family(3))),
            nameof(IKvGrain.Batch) => EndAsync(call, calls.Batch(At<KvWrite[]>(0))),
            nameof(IKvGrain.Scan) => EndAsync(call, calls.Scan(At<KvScan>(0))),
            nameof(IKvGrain.DeleteRange) => EndAsync(call, calls.DeleteRange(At<KvRange>(0), Family(1))),
            nameof(IKvGrain.Count) => EndAsync(call, calls.Count(At<KvRange>(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Read) => EndAsync(call, calls.Read(Bytes(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.ReadMany) => EndAsync(call, calls.ReadMany(At<byte[][]>(0), Family(1), At<KvConsistency>(2))),
            nameof(IKvGrain.Commit) => EndAsync(call, calls.Commit(At<KvTransaction>(0))),
            nameof(IKvGrain.GetChanges) => EndAsync(call, calls.GetChanges(At<KvWatch>(0))),
            var other => throw new NotSupportedException(
                $"This client library does not know IKvGrain.{other}. Use the same version of all Orleans.Raft packages."),
        };

        T At<T>(int index) => (T)call.Request.GetArgument(index)!;
        byte[] Bytes(int index) => At<byte[]>(index);
        KvFamily Family(int index) => At<KvFamily>(index);
    }

    private static async Task EndAsync(IOutgoingGrainCallContext call, Task running)
    {
        await running.ConfigureAwait(false);
        call.Response = Response.Completed;
    }

    private static async Task EndAsync<T>(IOutgoingGrainCallContext call, Task<T> running) =>
        call.Response = Response.FromResult(await running.ConfigureAwait(false));
}
