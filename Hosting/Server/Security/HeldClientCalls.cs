using System.Buffers;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps one client's calls to the application's grains until the promoted silo has started. The client's other messages pass
/// meanwhile, because a startup task may wait for one of its observers.
/// </summary>
internal sealed class HeldClientCalls(Serializer serializer, MessagingOptions limits, TimeProvider time)
{
    private const int MaxBytes = 4 << 20;

    private readonly Queue<(OrleansMessage Call, long Since)> _calls = new();
    private long _bytes;

    public bool IsEmpty => _calls.Count == 0;

    /// <summary>How long the oldest call may still wait. There must be one.</summary>
    public TimeSpan TimeLeft =>
        new(Math.Max((limits.ResponseTimeout - time.GetElapsedTime(_calls.Peek().Since)).Ticks, 0));

    public static UnavailableException Refusal(string reason) => new($"The grain is not called: {reason.TrimEnd('.')}.");

    /// <summary>Copies a complete message; false if there is no room.</summary>
    public bool TryAdd(OrleansMessage call)
    {
        if (_bytes >= MaxBytes) return false;
        _bytes += call.Length;
        _calls.Enqueue((OrleansMessage.Find(new(call.Bytes.ToArray()), limits)!.Value, time.GetTimestamp()));
        return true;
    }

    /// <summary>Passes the calls if the start has ended. Refuses them if it has failed, or once they have waited too long.</summary>
    public void Release(ServingState state, IBufferWriter<byte> output)
    {
        while (!IsEmpty && (!state.HoldsGrainCalls || TimeLeft == TimeSpan.Zero))
        {
            OrleansMessage call = _calls.Dequeue().Call;
            _bytes -= call.Length;
            if (state.WhyNoClients is not { } why) output.Write(call.Bytes.FirstSpan);
            else if (call.AwaitsResponse) output.Write(call.Fail(Refusal(why), serializer));
        }
    }
}
