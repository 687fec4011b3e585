using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Serialization;

namespace Orleans.Raft.Server;

/// <summary>What the staged calls of one silo share: the courier, the places of their rows, and their types.</summary>
internal sealed class SiloCalls(
    SiloStates states, Serializer serializer, IEventTypes recorded, ITypeCheck types, Late<IGrainFactory> grains)
{
    private volatile bool _hasFormats;

    public CallKeys Keys => new(states.Rows.Service);

    public CallCourier Courier =>
        field ?? LazyInitializer.EnsureInitialized(ref field, () => new CallCourier(states.Rows.Records, DeliverAsync));

    private ReceiptPlaces Places => field ??= new(states.Rows.Store, CallKeys.PlaceOf);

    public static GrainName NameOf(GrainId grain) => GrainName.Of(grain.Type.AsSpan(), grain.Key.AsSpan());

    public static GrainId IdOf(GrainName grain) =>
        new(new GrainType(Encoding.Latin1.GetBytes(grain.Type)), new IdSpan(Encoding.Latin1.GetBytes(grain.Key)));

    /// <summary>Does what must come before a commit with these calls.</summary>
    /// <exception cref="UpgradeNeededException">A silo of 0.8.0 runs, which would not deliver them.</exception>
    public async ValueTask PrepareAsync(OutgoingCall[] calls)
    {
        if (!_hasFormats && states.Rows.Store is KvClient client)
            await client.UseFormatsAsync(FeatureLevel.Release090, "A staged call", default);
        _hasFormats = true;
        foreach (OutgoingCall call in calls)
        {
            foreach (Type type in call.Types) await recorded.RequireRecordedAsync(type, default);
        }
    }

    /// <summary>Finds the address beside which a grain's calls and marks lie. The sweeps know it from then on.
    /// </summary>
    /// <param name="state">The address of any state of the grain.</param>
    public async ValueTask<StateAddress> FindPlaceAsync(StateAddress state)
    {
        try
        {
            return new StateAddress(await Places.FindAsync(state.Kind), state.Key);
        }
        catch (OutcomeUnknownException failure)
        {
            // The grain's own commit has not been sent.
            throw new UnavailableException(failure.Message);
        }
    }

    /// <param name="grain">The class of the call's target.</param>
    /// <exception cref="InvalidOperationException">This build cannot run the call.</exception>
    public AtomicRequest Read(CallBody body, Type grain)
    {
        object? request;
        try
        {
            request = serializer.Deserialize<object>(body.Request);
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"This build cannot read the staged call of {body.Method}. {failure.Message}", failure);
        }
        if (request is not AtomicRequest atomic)
            throw new InvalidOperationException($"{body.Method} has no [Atomic] in this build.");
        return atomic.GetInterfaceType().IsAssignableFrom(grain)
            ? atomic
            : throw new InvalidOperationException($"{grain} lacks {body.Method} in this build.");
    }

    /// <exception cref="InvalidOperationException">Another build has stored the arguments with another meaning.
    /// </exception>
    public async ValueTask RequireReadableAsync(AtomicRequest request)
    {
        foreach (Type type in CallCapture.TypesOf(request))
            await types.RequireReadableAsync(new(type, StoredFormat.Binary), default);
    }

    private async Task<DeliveryAnswer> DeliverAsync(GrainName target, byte[][] rows)
    {
        DeliveryReply reply = await grains.Value.GetGrain<IStagedCallTarget>(IdOf(target)).DeliverStagedCalls(rows);
        return new DeliveryAnswer(Array.ConvertAll(reply.Verdicts, verdict => (CallVerdict)verdict), reply.Reason);
    }
}
