using System.Runtime.CompilerServices;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <content>Counts the bytes of calls and their results, from the grain's first turn until a socket has the reply.</content>
internal sealed partial class KvGrain : IIncomingGrainCallFilter
{
    /// <summary>What a call costs beside its keys and values, and what each condition and write costs.</summary>
    private const int CallBytes = 512, ItemBytes = 128;

    Task IIncomingGrainCallFilter.Invoke(IIncomingGrainCallContext context) =>
        gateway is not null && IsClientOfGateway(context.SourceId) ? CountReplyAsync(context, gateway) : context.Invoke();

    private static bool IsClientOfGateway(GrainId? caller) => caller is { } id && id.IsClient() && !SiloVersions.IsSilo(id);

    private static async Task CountReplyAsync(IIncomingGrainCallContext context, GatewayLoad load)
    {
        await context.Invoke();
        // The client library needs no count here, because it has only a few batches in flight.
        load.NoteAnswered(context.Result switch
        {
            byte[] value => value.Length,
            KvVersionedValue row => row.Value.Length,
            KvVersionedValue?[] rows => rows.Sum(row => row?.Value.LongLength ?? 0),
            KvPage page => page.Rows.Sum(row => row.Key.LongLength + row.Value.Length),
            KvCompareAndSetResult { Current: { } current } => current.Length,
            _ => 0,
        });
    }

    /// <summary>
    /// Runs a call that can have a large result. It resumes outside the grain's turns, because results that waited for a
    /// turn would not be counted yet, and could fill the heap.
    /// </summary>
    private static Task<T> OutsideTurnsAsync<T>(Func<Task<T>> call, [CallerMemberName] string operation = "")
    {
        var start = new Task<Task<T>>(() => GuardAsync(call, operation));
        start.RunSynchronously(TaskScheduler.Default);
        return start.Unwrap();
    }

    private static long SizeOf(byte[]? key, byte[]? value = null, byte[]? other = null) =>
        ItemBytes + (key?.LongLength ?? 0) + (value?.LongLength ?? 0) + (other?.LongLength ?? 0);

    /// <summary>Adds a part of a read's result to the call's memory.</summary>
    /// <exception cref="UnavailableException">The result is large, and the silo has no memory for it.</exception>
    private void CountResult(CallMemory.Share share, long bytes)
    {
        if (!share.TryGrow(bytes) || (share.Bytes > CallMemory.SmallBytes && gateway is { HasTooManyReplies: true }))
            throw new UnavailableException(CallMemory.WhyRefused);
    }

    /// <exception cref="UnavailableException">The silo's memory for calls is in use.</exception>
    private CallMemory.Share Reserve(long bytes) =>
        TryReserve(bytes) ?? throw new UnavailableException(CallMemory.WhyRefused);

    private CallMemory.Share? TryReserve(long bytes)
    {
        gateway?.NoteStarted(CallBytes + bytes);
        return store.Memory.TryTake(CallBytes + bytes);
    }
}
