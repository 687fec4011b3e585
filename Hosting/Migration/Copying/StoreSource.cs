using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Migration;

/// <summary>The states that one provider keeps in the store.</summary>
internal sealed class StoreSource(IKeyValueStore store, StateFilter provider) : StateSource
{
    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        ILookup<(string, string), KnownState> byParts =
            known.ToLookup(state => (ProviderKeys.Part(state.GrainType.AsSpan()), ProviderKeys.Part(state.Name)));
        var states = new StateBrowser(store);
        await foreach ((StateAddress Address, KeyValueEntry Row)[] rows in states
            .ListAsync(provider, keysOnly: true, after is null ? null : ProviderKeys.Encode(after), token)
            .Chunk(PageStates))
        {
            List<ListedState> page = [];
            foreach ((StateAddress address, _) in rows)
            {
                KnownState[] fitting = [.. byParts[(address.Kind.Type, address.Kind.Name)]];
                page.Add(new ListedState($"{address}", (await states.FindIdAsync(address, token)).Key is [_, ..] key
                    ? [.. fitting.Select(state => (state, GrainId.Create(state.GrainType, new IdSpan(key))))]
                    : [], fitting));
            }
            yield return new StatePage([.. page], ProviderKeys.Describe(rows[^1].Row.Key));
        }
    }
}
