namespace Orleans.Raft.Client;

/// <summary>
/// Chooses the silo through which a call enters the cluster. Orleans sends all calls with the same grain key through
/// the same gateway, and each reply names that gateway's silo. From the replies, this class learns which grain key
/// leads to which silo. Calls for a group can then go directly to its leader's silo, which saves a hop. Thread-safe.
/// </summary>
internal sealed class GatewayKeys
{
    /// <summary>
    /// The number of grain keys. There are far more keys than gateways, so that unused keys are left for reaching a
    /// gateway that comes back after an outage.
    /// </summary>
    public const int Keys = 256;

    /// <summary>While no known key leads to a group's leader, one call in this many tries a new key.</summary>
    private const int ExplorePeriod = 16;

    /// <summary>
    /// The maximum number of batches that a group sends unbundled after it was too slow for a bundle's reply.
    /// </summary>
    private const int MostAlone = 63;

    private readonly Lock _lock = new();
    private readonly string?[] _leadsTo = new string?[Keys];

    /// <summary>
    /// Marks the keys whose last call got no answer, and other keys that lead to the same silo. Marked keys are avoided
    /// as long as other keys are available, because each unanswered attempt takes the full timeout.
    /// </summary>
    private readonly bool[] _isUnanswered = new bool[Keys];
    private readonly Dictionary<uint, string> _leaders = [];

    /// <summary>For each group, the silos that have failed to serve it since its last successful request.</summary>
    private readonly Dictionary<uint, HashSet<string>> _unable = [];
    private readonly bool[] _takesBundles = new bool[Keys];
    private readonly bool[] _isWitness = new bool[Keys];

    /// <summary>
    /// For each group that was late in its last bundle: how many batches it must send unbundled in total, and how many
    /// of those remain.
    /// </summary>
    private readonly Dictionary<uint, (int Alone, int Left)> _late = [];
    private int _used = 1;
    private int _next;
    private int _calls;

    /// <summary>The key to call for a group.</summary>
    public int Choose(uint group)
    {
        lock (_lock)
        {
            if (!_leaders.TryGetValue(group, out string? leader)) return TakeTurn(group);
            int key = Array.IndexOf(_leadsTo, leader, 0, _used);
            if (key >= 0) return key;
            return ++_calls % ExplorePeriod == 0 || _used < 4 ? Explore() : TakeTurn(group);
        }
    }

    /// <summary>Whether a group's next batch may travel in a bundle. The key must lead to its leader's silo.</summary>
    public bool MayBundle(uint group, int key)
    {
        lock (_lock)
        {
            if (_late.GetValueOrDefault(group) is not { Left: > 0 } late)
                return _takesBundles[key] && _leaders.TryGetValue(group, out string? leader) && _leadsTo[key] == leader;
            _late[group] = (late.Alone, late.Left - 1);
            return false;
        }
    }

    /// <summary>The silo that a key leads to; null if it is unknown, or cannot be a witness of reads.</summary>
    public string? FindWitness(int key)
    {
        lock (_lock) return _isWitness[key] ? _leadsTo[key] : null;
    }

    /// <summary>
    /// Records whether a group was late in a bundle. A group that is repeatedly late stays out of bundles for longer
    /// each time, so that it seldom delays the others.
    /// </summary>
    /// <param name="wasLate">Whether the group's reply was missing from the bundle's reply, for whatever reason, and
    /// had to be fetched separately.</param>
    public void NoteBundled(uint group, bool wasLate)
    {
        lock (_lock)
        {
            int alone = _late.Remove(group, out (int Alone, int) before) ? Math.Min(2 * before.Alone + 1, MostAlone) : 0;
            if (wasLate) _late[group] = (alone, alone);
        }
    }

    /// <summary>Records an answer: to which silo the key leads, and which silo leads the group.</summary>
    /// <param name="cannotServe">Whether the silo could not serve the group and does not know which silo can. Such a
    /// silo may be cut off from the cluster, so later calls try the other silos first.</param>
    public void Learn(
        uint group, int key, string servedBy, string? leader, bool cannotServe = false, bool takesBundles = false,
        bool isWitness = false)
    {
        lock (_lock)
        {
            _leadsTo[key] = servedBy;
            _isUnanswered[key] = false;
            _takesBundles[key] = takesBundles;
            _isWitness[key] = isWitness;
            if (leader is not null) _leaders[group] = leader;
            else _leaders.Remove(group);
            if (!cannotServe) _unable.Remove(group);
            else if (_unable.TryGetValue(group, out HashSet<string>? silos)) silos.Add(servedBy);
            else _unable[group] = [servedBy];
        }
    }

    /// <summary>Records that a key gave no answer. The next call uses another key.</summary>
    public void Fail(uint group, int key)
    {
        lock (_lock)
        {
            string? silo = _leadsTo[key];
            _leaders.Remove(group);
            // Other keys that lead to the same silo will probably give no answer either.
            for (int i = 0; i < _used; i++)
            {
                if (i != key && (silo is null || _leadsTo[i] != silo)) continue;
                _leadsTo[i] = null;
                _isUnanswered[i] = true;
            }
        }
    }

    private int TakeTurn(uint group)
    {
        if (_used < 4) return Explore();
        HashSet<string>? unable = _unable.GetValueOrDefault(group);
        for (int i = 0; i < _used; i++)
        {
            _next = (_next + 1) % _used;
            if (!_isUnanswered[_next] && !(_leadsTo[_next] is { } silo && unable?.Contains(silo) == true)) return _next;
        }
        // No known key is usable. Give all silos another chance, and try a new key.
        _unable.Remove(group);
        return Explore();
    }

    private int Explore()
    {
        if (_used < Keys) return _used++;
        _next = (_next + 1) % Keys;
        return _next;
    }
}
