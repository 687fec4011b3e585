using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>The states that one provider keeps in the store.</summary>
internal sealed partial class StoreSource(IKeyValueStore store, GrainKeys keys) : StateSource
{
    /// <param name="key">Is <c>HASH/TYPE/KEY/NAME</c>, as <see cref="GrainKeys"/> writes it.</param>
    public static ListedState Describe(string key, ILookup<(string Type, string Name), KnownState> known)
    {
        if (key.Split('/') is not [_, string type, string grain, string name]) return new ListedState(key, [], []);
        KnownState[] fitting = [.. known[(type, name)]];
        // A long key is stored as its start and a hash.
        if (grain.Contains('=') || grain.Length == 0) return new ListedState(key, [], fitting);
        var id = new IdSpan(Encoding.Latin1.GetBytes(Escaped().Replace(grain,
            match => $"{(char)byte.Parse(match.ValueSpan[1..], NumberStyles.HexNumber, CultureInfo.InvariantCulture)}")));
        return new ListedState(key, [.. fitting.Select(state => (state, GrainId.Create(state.GrainType, id)))], fitting);
    }

    public static ILookup<(string Type, string Name), KnownState> ByKeyParts(KnownState[] known) => known.ToLookup(
        state => (ProviderKeys.Part(Encoding.Latin1.GetString(state.GrainType.AsSpan())), ProviderKeys.Part(state.Name)));

    internal override async IAsyncEnumerable<StatePage> ListAsync(
        string serviceId, KnownState[] known, string? after, [EnumeratorCancellation] CancellationToken token)
    {
        ILookup<(string, string), KnownState> byParts = ByKeyParts(known);
        int start = keys.All.Start.Length;
        while (true)
        {
            KeyRange rest = keys.All with { Start = (byte[])[.. keys.All.Start.Span, .. ProviderKeys.Encode($"{after}\0")] };
            string[] page = await store.ScanAsync(rest, new ScanOptions { Limit = PageStates, KeysOnly = true }, token)
                .Select(row => ProviderKeys.Describe(row.Key[start..])).ToArrayAsync(token);
            if (page.Length == 0) yield break;
            yield return new StatePage(Array.ConvertAll(page, key => Describe(key, byParts)), after = page[^1]);
        }
    }

    [GeneratedRegex("%[0-9a-f]{2}")]
    private static partial Regex Escaped();
}
