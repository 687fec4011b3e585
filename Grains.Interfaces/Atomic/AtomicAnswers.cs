using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>What an exception tells the caller of an atomic method. It travels in the exception's data.</summary>
internal enum AtomicVerdict
{
    /// <summary>The exception is the attempt's outcome. That of a first attempt may not be stored.</summary>
    Final = 1,

    /// <summary>The attempt or its reply was lost.</summary>
    Repeat,

    /// <summary>The method is not atomic in the silo's build, and has not run.</summary>
    NotAtomic,

    /// <summary>The exception is stored, so no other attempt of the call can end differently.</summary>
    Stored,

    /// <summary>The same, and an earlier call with the name has stored it. Only a <see cref="NamedEnvelope"/> gets it.
    /// </summary>
    Replayed,
}

/// <summary>
/// The reply of an attempt that has not settled its call. It is no exception, because a call filter could replace that
/// with one that looks final.
/// </summary>
[GenerateSerializer, Alias("Orleans.Raft.UnsettledAttempt")]
internal sealed record UnsettledAttempt([property: Id(0)] string Reason);

/// <summary>
/// A reply that is stored, so no other attempt of the call can end differently. To call filters, it looks like the
/// reply itself.
/// </summary>
[GenerateSerializer, Alias("Orleans.Raft.StoredReply")]
internal sealed class StoredReply(Response reply) : Response
{
    [Id(0)]
    private readonly Response _reply = reply;

    /// <summary>Whether an earlier call with the name has stored it.</summary>
    [Id(1)]
    public bool IsReplay { get; init; }

    public override object? Result
    {
        get => _reply.Result;
        set => _reply.Result = value;
    }

    public override Exception? Exception
    {
        get => _reply.Exception;
        set => _reply.Exception = value;
    }

    public override T GetResult<T>() => _reply.GetResult<T>()!;

    public override void Dispose() => _reply.Dispose();

    /// <summary>Gives the sender a stored reply as it is. Orleans would give it only the result inside.</summary>
    public sealed class Filter : IOutgoingGrainCallFilter
    {
        public async Task Invoke(IOutgoingGrainCallContext context)
        {
            await context.Invoke();
            if (context.Response is StoredReply stored) context.Result = stored;
        }
    }
}
