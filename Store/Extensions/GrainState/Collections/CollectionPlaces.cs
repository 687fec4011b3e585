using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Knows beside which kind of states each collection of each grain type lies. Thread-safe.</summary>
/// <remarks>
/// Invariant: a place never changes. The first silo that needs one stores it, so a later build finds the entries even
/// if it has added or removed states.
/// </remarks>
internal sealed class CollectionPlaces(IKeyValueStore store)
{
    /// <summary>The rows below it have the keys <c>SERVICE/TYPE/NAME</c>.</summary>
    public const string Root = CollectionAddress.Root + "places/";

    private readonly ConcurrentDictionary<(string Type, string Name), StateKind> _known = [];

    public static byte[] KeyOf(CollectionAddress collection) =>
        ProviderKeys.Encode($"{Root}{collection.Place.Kind.Service}/{collection.Place.Kind.Type}/{collection.Name}");

    /// <param name="proposal">Where this build would put the collection.</param>
    /// <returns>Null if no grain of the type has made a commit yet.</returns>
    public async ValueTask<CollectionAddress?> FindAsync(CollectionAddress proposal)
    {
        (string, string) name = (proposal.Place.Kind.Type, proposal.Name);
        if (!_known.TryGetValue(name, out StateKind place))
        {
            byte[] key = KeyOf(proposal);
            if (await store.GetAsync(key) is not { } row) return null;
            place = _known[name] = ReceiptPlaces.Decode(key, row);
        }
        return proposal with { Place = proposal.Place with { Kind = place } };
    }

    /// <inheritdoc cref="FindAsync"/>
    /// <returns>The proposal, unless another place is stored.</returns>
    public async ValueTask<CollectionAddress> FindOrStoreAsync(CollectionAddress proposal)
    {
        CollectionAddress? found;
        while ((found = await FindAsync(proposal)) is null)
        {
            byte[] key = KeyOf(proposal);
            WritePlan first = new WritePlan { UsesReserve = true }.RequireAbsent(key, Reason.Collection)
                .Put(key, ReceiptPlaces.Encode(proposal.Place.Kind), Reason.Collection);
            try
            {
                await first.CommitAsync(store, default);
            }
            catch (OutcomeUnknownException failure)
            {
                // The grain's own commit has not been sent.
                throw new UnavailableException(failure.Message);
            }
        }
        return found;
    }
}
