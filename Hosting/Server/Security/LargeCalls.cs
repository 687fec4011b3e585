using System.Runtime.CompilerServices;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Serialization;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Server;

/// <summary>
/// Decides whether the silo has the memory for a client's large call to the store, while the call arrives. Orleans
/// buffers and decodes a message of up to 100 MiB before a grain can refuse it.
/// </summary>
/// <param name="arriving">Is shared by all connections of the gateway.</param>
/// <param name="mostCallBytes">The memory that decoding one call may take.</param>
internal sealed class LargeCalls(CallMemory arriving, GatewayLoad load, long mostCallBytes, Serializer serializer)
    : IDisposable
{
    /// <summary>A message is held by the socket, by the guard, and as decoded arrays.</summary>
    private const int Copies = 3;

    /// <summary>What a field costs as an object, as an entry in Orleans' table of references, and as a write.</summary>
    private const int FieldBytes = 80;

    /// <summary>A client that vanishes in the middle of a message must not keep the others out.</summary>
    private static readonly TimeSpan LongestArrival = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(2);

    // These describe the message that is arriving. The first is null until its start has been checked.
    private bool? _isForStore;
    private CallMemory.Share? _share;
    private Timer? _expiry;

    private bool _hasQueued;

    /// <summary>Ends the connection, and so frees the part of a message that it holds.</summary>
    public Action? Abort { get; init; }

    /// <summary>Is called for a message whenever more of it has arrived, until it is complete or refused.</summary>
    /// <returns>Why the call is refused; null if it is not, so far.</returns>
    public KvGrainException? Check(in OrleansMessage message)
    {
        if (message.BodyBytes <= CallMemory.SmallBytes) return null;
        KvGrainException? refusal = _isForStore is null ? Admit(message) : null;
        if (refusal is null && !message.IsComplete) return null;
        if (refusal is null && _isForStore == true)
        {
            long mostFields = (mostCallBytes - ((long)Copies * message.BodyBytes)) / FieldBytes;
            if (message.HasMoreFieldsThan(mostFields, serializer)) refusal = TooLarge(message);
            else NoteQueued(message.BodyBytes);
        }
        Dispose();
        return refusal;
    }

    /// <summary>Holds up a client that has just sent a large call, while many others wait to reach the grain.</summary>
    public async ValueTask PaceAsync(CancellationToken cancellationToken)
    {
        while (_hasQueued && load.HasTooManyCalls) await Task.Delay(PollPeriod, cancellationToken);
        _hasQueued = false;
    }

    /// <summary>Forgets the message that is arriving.</summary>
    public void Dispose()
    {
        _expiry?.Dispose();
        _share?.Dispose();
        (_isForStore, _share, _expiry) = (null, null, null);
    }

    private void NoteQueued(long bytes)
    {
        load.NoteQueued(bytes);
        _hasQueued = true;
    }

    private KvGrainException? Admit(in OrleansMessage message)
    {
        _isForStore = IsForStore(message);
        if (_isForStore == false) return null;
        if ((long)Copies * message.BodyBytes > mostCallBytes) return TooLarge(message);
        if (message.IsComplete) return null;
        if (arriving.TryTake(message.BodyBytes) is not { } share)
            return new KvGrainException("Unavailable", CallMemory.WhyRefused);
        _share = share;
        _expiry = new Timer(_ => Abort?.Invoke(), null, LongestArrival, Timeout.InfiniteTimeSpan);
        return null;
    }

    private KvGrainException TooLarge(in OrleansMessage message) => new("BatchTooLarge",
        $"The call has {message.BodyBytes} bytes, and would take more than {mostCallBytes} bytes of the silo's memory; "
        + "nothing was changed. Send fewer keys or smaller values in one call.");

    private bool IsForStore(in OrleansMessage message)
    {
        if (message.FindBodyType(serializer) is not { IsAbstract: false } type
            || type.Assembly != typeof(IKvGrain).Assembly || !type.IsAssignableTo(typeof(IInvokable))) return false;
        // A grain's state may be far larger than a batch.
        return ((IInvokable)RuntimeHelpers.GetUninitializedObject(type)).GetInterfaceType() != typeof(IStatesGrain);
    }
}
