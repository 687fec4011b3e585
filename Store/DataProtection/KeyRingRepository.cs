using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.DataProtection;

/// <summary>
/// Gives Data Protection its keys and revocations. A read that fails throws, because Data Protection answers an empty
/// list by making a new key. Thread-safe.
/// </summary>
/// <remarks>
/// For two minutes after a start, each cookie with an unknown key makes Data Protection block its request's thread and
/// read the keys again. So reads come from the cache, and wait for the store only while there is no key to use.
/// </remarks>
internal sealed class KeyRingRepository(
    KeyRingRows rows, KeyRingCache cache, IKeyMaker maker, BlockingCalls calls, ProviderRuntime runtime)
    : IDeletableXmlRepository
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    /// <summary>When this host last got its turn to make a key; 0 if it has no turn.</summary>
    private long _turnTime;

    /// <summary>A caller that gave up waiting for the turn leaves it to the next caller.</summary>
    private bool HasTurn => Volatile.Read(ref _turnTime) is not 0 and var time
        && runtime.Time.GetElapsedTime(time) < KeyRingRows.ClaimTime / 2;

    public IReadOnlyCollection<XElement> GetAllElements()
    {
        KeyRing ring = cache.Current is { } known && (HasTurn || !NeedsKey(known))
            ? known
            : calls.Run(ReadOrClaimAsync);
        return [.. ring.Elements.Select(row => new XElement(row.Element))];
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        var copy = new XElement(element);
        calls.Run(async () =>
        {
            await rows.AddAsync(copy, CancellationToken.None);
            Volatile.Write(ref _turnTime, 0);
            return await cache.LoadAsync(CancellationToken.None);
        });
    }

    public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements)
    {
        ArgumentNullException.ThrowIfNull(chooseElements);
        Choice[] choices = [.. calls.Run(() => cache.LoadAsync(CancellationToken.None)).Elements
            .Select(row => new Choice(row.RowKey, new XElement(row.Element)))];
        chooseElements(choices);
        calls.Run(async () =>
        {
            foreach (Choice row in choices.OrderBy(row => row.DeletionOrder))
                if (row.DeletionOrder is not null) await rows.Store.DeleteAsync(row.Key);
            return await cache.LoadAsync(CancellationToken.None);
        });
        return true;
    }

    private bool NeedsKey(KeyRing ring) => !ring.HasDefaultKey(runtime.Now) && maker.MayMakeKeys;

    /// <summary>
    /// Silos begin to serve at the same moment. If each found no key and made its own, it could cache a list without
    /// the others' keys for a day. So only the host that holds the claim is told that there is no valid key.
    /// </summary>
    private async Task<KeyRing> ReadOrClaimAsync()
    {
        CancellationToken token = CancellationToken.None;
        long began = runtime.Time.GetTimestamp();
        for (bool hasClaim = false; ;)
        {
            KeyRing ring = await cache.LoadAsync(token);
            if (!NeedsKey(ring))
            {
                // This host will store no key, so nothing else would release its claim.
                if (hasClaim) await rows.ReleaseClaimAsync(token);
                return ring;
            }
            // Hosts that only list the keys can pass the claim around, so the wait has a limit.
            if (hasClaim || runtime.Time.GetElapsedTime(began) > 2 * KeyRingRows.ClaimTime)
            {
                Volatile.Write(ref _turnTime, runtime.Time.GetTimestamp());
                return ring;
            }
            // The next round reads again, because another host may have stored a key just before the claim.
            hasClaim = await rows.TryClaimAsync(token);
            if (!hasClaim) await runtime.DelayAsync(PollPeriod, token);
        }
    }

    private sealed record Choice(string Key, XElement Element) : IDeletableElement
    {
        public int? DeletionOrder { get; set; }
    }
}
