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
        while (_calls.TryPeek(out (OrleansMessage Call, long Since) first)
            && (!state.HoldsGrainCalls || time.GetElapsedTime(first.Since) >= limits.ResponseTimeout))
        {
            _bytes -= _calls.Dequeue().Call.Length;
            if (state.WhyNoClients is not { } why) output.Write(first.Call.Bytes.FirstSpan);
            else if (first.Call.AwaitsResponse) output.Write(first.Call.Fail(Refusal(why), serializer));
        }
    }
}
