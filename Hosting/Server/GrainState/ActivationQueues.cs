using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.Common;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Looks into the queue of Orleans' activation. Nothing public tells which calls wait there.</summary>
internal sealed class ActivationQueues : IAtomicQueues
{
    private const string Activation = "Orleans.Runtime.ActivationData, Orleans.Runtime";
    private const string Repeats = "atomic calls are repeated while they wait in a long queue";

    private static readonly OrleansTie s_lock = new(Activation, "Lock _lock", Repeats);
    private static readonly OrleansTie s_waiting = new(Activation, "List`1 _waitingRequests", Repeats);
    private static readonly OrleansTie s_running = new(Activation, "Dictionary`2 _runningRequests", Repeats);
    private static readonly OrleansTie s_body =
        new("Orleans.Runtime.Message, Orleans.Core", "Object BodyObject", Repeats);

    public static OrleansTie[] Ties { get; } = [s_lock, s_waiting, s_running, s_body];

    public IEnumerable<AtomicEnvelope> ListAttempts(IGrainContext grain)
    {
        if (Array.Exists(Ties, tie => tie.Member is null) || grain.GetType() != s_lock.Member!.DeclaringType) return [];
        List<object?> messages = [];
        lock (Read<Lock>(s_lock, grain))
        {
            messages.AddRange(Read<IDictionary>(s_running, grain).Keys.Cast<object>());
            messages.AddRange(Read<IList>(s_waiting, grain).Cast<ITuple>().Select(messageAndTime => messageAndTime[0]));
        }
        return messages.Select(((PropertyInfo)s_body.Member!).GetValue).OfType<AtomicEnvelope>();
    }

    private static T Read<T>(OrleansTie field, IGrainContext grain) => (T)((FieldInfo)field.Member!).GetValue(grain)!;
}
