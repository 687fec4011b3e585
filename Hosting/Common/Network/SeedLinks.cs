using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>
/// One process's connections to the configured seeds, and to any other seeds that it learns of from them. Addresses are
/// never persisted, so a seed may come back at a new address. Thread-safe.
/// </summary>
/// <param name="keepsGroup">Whether to stay with the first group that answers. True for silos, because a different
/// group has a different membership table. Clients may switch to a cluster that was recreated.</param>
/// <param name="tls">Null for plain text.</param>
internal sealed class SeedLinks(string clusterId, IEnumerable<HostAddress> seeds, bool keepsGroup,
    ClusterTls? tls = null) : INetwork, IAsyncDisposable
{
    /// <summary>How often a running seed looks for new addresses behind a shared name.</summary>
    public static readonly TimeSpan ResolvePeriod = TimeSpan.FromSeconds(5);

    private const int MaxLearned = 256;

    private static readonly TimeSpan QuickResolvePeriod = TimeSpan.FromMilliseconds(500);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<string, SeedLink> _learned = [];
    private readonly List<Task> _runs = [];
    private Func<SeedHello>? _introduce;
    private Guid? _group;
    private readonly SeedLink[] _fixed = [.. seeds.Distinct().Select(seed => new SeedLink(seed, tls))];

    // The links to the addresses behind the shared name. The array is never modified, only replaced.
    private volatile SeedLink[] _found = [];
    private long _lastFoundAt;

    /// <summary>Raised with a seed's node when a connection to it has closed.</summary>
    public event Action<string>? Disconnected;

    public string ClusterId => clusterId;

    public ClusterTls? Tls => tls;

    /// <summary>If set, every address that this name has at the moment counts as listed.</summary>
    public SharedName? Shared { get; init; }

    /// <summary>This seed's epoch; null if this process is not a seed.</summary>
    public int? Epoch { get; init; }

    /// <summary>The links to the seeds on the list.</summary>
    public IReadOnlyList<SeedLink> Listed => _found is { Length: > 0 } found ? [.. _fixed, .. found] : _fixed;

    /// <summary>Whether the shared name has any address.</summary>
    public bool IsResolved => _found.Length > 0;

    /// <summary>The timestamp at which the shared name last showed a new address; 0 if it never did.</summary>
    public long LastFoundAt => Volatile.Read(ref _lastFoundAt);

    /// <summary>Whether any seed has said that a group exists, even one that does not answer now.</summary>
    public bool KnowsGroup
    {
        get
        {
            lock (_lock) return _group is not null;
        }
    }

    /// <summary>The seeds of this cluster that answer, sorted by name.</summary>
    public IReadOnlyList<SeedContact> Contacts
    {
        get
        {
            lock (_lock)
            {
                return [.. Listed.Concat(_learned.Values).Select(link => link.Contact).OfType<SeedContact>()
                    .Where(contact => WhyForeign(contact.Hello) is null).DistinctBy(contact => contact.Node)
                    .OrderBy(contact => contact.Node, StringComparer.Ordinal)];
            }
        }
    }

    /// <summary>The number of links to seeds that are not on the configured list.</summary>
    public int LearnedCount
    {
        get
        {
            lock (_lock) return _learned.Count;
        }
    }

    /// <summary>The seeds that answer and are members of the group.</summary>
    public IReadOnlyList<SeedContact> Members => [.. Contacts.Where(contact => contact.Hello.Group is not null)];

    /// <summary>The seeds that answer and hold a replica of the table that has a leader.</summary>
    public IReadOnlyList<string> Holders => [.. Members.Where(seed => seed.Hello.HoldsTable).Select(seed => seed.Node)];

    /// <summary>Begins to connect. A second call does nothing.</summary>
    /// <param name="introduce">Makes this seed's hello; null if this process is not a seed.</param>
    public void Start(Func<SeedHello>? introduce = null)
    {
        Guid? group = introduce?.Invoke().Group;
        lock (_lock)
        {
            if (_introduce is not null) return;
            _introduce = introduce ?? (() => new SeedHello(clusterId, null, null, [], false, []));
            _group = group;
            foreach (SeedLink link in Listed) Run(link);
            if (Shared is { } shared) _runs.Add(Task.Run(() => FollowAsync(shared)));
        }
    }

    /// <summary>Why the sender of a hello does not belong to this cluster; null if it does.</summary>
    public string? WhyForeign(SeedHello hello)
    {
        if (hello.ClusterId != clusterId) return $"its ClusterId is '{hello.ClusterId}', not '{clusterId}'";
        lock (_lock)
        {
            if (_group is null && hello.Group is not null && hello.Epoch < Epoch) return "it has an earlier SeedEpoch";
            return _group is { } own && hello.Group is { } other && own != other
                ? "its data directory belongs to a cluster that was formed separately"
                : null;
        }
    }

    /// <summary>Connects to the seeds that a hello names, unless they are already connected.</summary>
    public void Hear(SeedHello hello)
    {
        lock (_lock)
        {
            if (WhyForeign(hello) is not null || _stopping.IsCancellationRequested) return;
            if (keepsGroup) _group ??= hello.Group;
            // Wait until every listed seed has been tried once. Otherwise a listed seed could get a second connection.
            if (!Listed.All(link => link.Tried.IsCompleted)) return;
            if (hello.HoldsTable) ForgetGone(hello);
            foreach (string node in hello.Addresses.Keys.Except(Contacts.Select(contact => contact.Node)))
            {
                HostAddress address = HostAddress.Parse(hello.Addresses[node])!;
                if (Listed.Any(link => link.Address == address)) continue;
                // If another seed now answers at the node's old address, close that connection to use the new one.
                if (_learned.TryGetValue(node, out SeedLink? known))
                {
                    known.Address = address;
                    known.Contact?.Channel.Dispose();
                }
                else if (_learned.Count < MaxLearned) Run(_learned[node] = new SeedLink(address, tls));
            }
        }
    }

    /// <summary>Describes the state of each listed seed, for messages to the user.</summary>
    public string Describe() => string.Join("; ", Listed.Select(link => $"{link.Address}: "
        + (link.Contact is { } contact ? WhyForeign(contact.Hello) ?? "answers" : link.Problem.TrimEnd('.'))));

    public ValueTask SendAsync(NodeName to, ReadOnlyMemory<byte> frame) =>
        Contacts.FirstOrDefault(contact => contact.Node == to.Value) is { } found
            ? new ValueTask(found.Channel.SendFrameAsync(frame))
            : ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        Task ended;
        lock (_lock) ended = Task.WhenAll(_runs);
        await ended;
    }

    /// <summary>
    /// Closes the links to unlisted seeds that neither this process nor the given working seed can reach. If such a
    /// seed comes back, this process learns of it again from the other seeds.
    /// </summary>
    private void ForgetGone(SeedHello working)
    {
        foreach ((string node, SeedLink link) in _learned)
        {
            if (!link.Tried.IsCompleted || link.Contact?.Node == node || working.Addresses.ContainsKey(node)) continue;
            link.End();
            _learned.Remove(node);
        }
        _runs.RemoveAll(run => run.IsCompletedSuccessfully);
    }

    /// <summary>Keeps a link to each address of the shared name.</summary>
    private async Task FollowAsync(SharedName shared)
    {
        while (!_stopping.IsCancellationRequested)
        {
            Follow(shared.Find());
            await Task.WhenAny(Task.Delay(Holders.Count == 0 ? QuickResolvePeriod : ResolvePeriod, _stopping.Token));
        }
    }

    private void Follow(HostAddress[] addresses)
    {
        lock (_lock)
        {
            if (_stopping.IsCancellationRequested) return;
            // A seed that has left the name may still hold the table. It is then learned from the others.
            // If the whole name is gone, no others may be left, so the links that work stay.
            SeedLink[] kept = Array.FindAll(
                _found, link => addresses is [] ? link.Contact is not null : addresses.Contains(link.Address));
            foreach (SeedLink gone in _found.Except(kept)) gone.End();
            SeedLink[] added = [.. addresses.Except(_found.Select(link => link.Address)).Take(MaxLearned)
                .Select(address => new SeedLink(address, tls))];
            if (added.Length > 0) Volatile.Write(ref _lastFoundAt, TimeProvider.System.GetTimestamp());
            _found = [.. kept, .. added];
            _runs.RemoveAll(run => run.IsCompletedSuccessfully);
            foreach (SeedLink link in added) Run(link);
        }
    }

    private void Run(SeedLink link) => _runs.Add(Task.Run(() =>
        link.RunAsync(_introduce!, Hear, node => Disconnected?.Invoke(node), _stopping.Token)));
}
