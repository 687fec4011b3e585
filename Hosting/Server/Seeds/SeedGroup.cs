using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Connects a silo to the seeds' group. If the silo is a seed, this also runs its node.</summary>
/// <remarks>
/// Invariant: a new group forms only if every listed seed answers and none is already a member of a group. This keeps
/// seeds with empty directories from forming a second cluster while the existing cluster's seeds are down.
/// </remarks>
internal sealed class SeedGroup : IAsyncDisposable
{
    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SurveyLimit = TimeSpan.FromSeconds(2);

    private readonly SeedSettings? _own;
    private readonly SeedNode? _node;
    private readonly SeedListener? _listener;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private Task _joining = Task.CompletedTask;
    private bool _isDisposed;
    private bool _isStopping;

    /// <param name="own">Null if this silo is not a seed.</param>
    /// <param name="shared">A name whose addresses count as listed too; null if there is none.</param>
    public SeedGroup(string clusterId, IReadOnlyList<HostAddress> seeds, SeedSettings? own, ILogger logger,
        ClusterTls? tls = null, SharedName? shared = null)
    {
        _own = own;
        _logger = logger;
        Links = new SeedLinks(clusterId, seeds, keepsGroup: true, tls) { Shared = shared, Epoch = own?.Epoch };
        Store = SeedConnection.CreateClient(Links);
        if (own is null) return;
        _node = new SeedNode(own, Links, logger);
        _listener = new SeedListener(own.Listens, _node, Links, logger);
    }

    public SeedLinks Links { get; }

    /// <summary>Where other silos reach this one's port; null if it is not a seed.</summary>
    public HostAddress? Address => _own?.Address;

    /// <summary>Null if this silo is not a seed.</summary>
    public IPEndPoint? Listens => _own?.Listens;

    /// <inheritdoc cref="SeedListener.ServeLink"/>
    public void ServeLinks(Func<Guid, Stream, Task> serve) => _listener?.ServeLink = serve;

    /// <summary>The client that reads and writes the group's keys.</summary>
    public KvClient Store { get; }

    /// <summary>Why this seed cannot work again until it is restarted; null if it works or is not a seed.</summary>
    public string? Failure => _node?.Failure;

    /// <summary>Why this seed's storage has stopped; null while it works.</summary>
    public Exception? StorageFailure => _node?.StorageFailure;

    /// <inheritdoc cref="SeedNode.IsClusterBusy"/>
    public void FollowLoad(Func<bool> isClusterBusy) => _node?.IsClusterBusy = isClusterBusy;

    /// <summary>Whether this silo is a seed that has no working replica of the table.</summary>
    public bool LacksTable => _node is not null && !Links.Holders.Contains(_node.Name);

    /// <summary>Whether this silo is a seed that may not have got its replicas since it joined the group.</summary>
    public bool IsNew => _node is { IsNew: true };

    /// <summary>How many seeds have a replica of the table, whether they answer or not.</summary>
    public int ReplicaCount => Links.Members.Select(seed => seed.Hello.Replicas?.Length ?? 0).DefaultIfEmpty().Max();

    /// <summary>
    /// Whether this silo cannot proceed until more seeds are started. A seed that merely does not answer is not
    /// considered absent, because it may be running and the fault may be local.
    /// </summary>
    public bool NeedsAbsentSeeds => (Links.Holders.Count == 0 || !HasHeardEnough)
        && Links.Listed.Any(link => link.IsAbsent) && Links.Listed.All(link => link.IsAbsent
            || (link.Contact is { } seed && Links.WhyForeign(seed.Hello) is null));

    /// <summary>
    /// False if this seed is its group's only member and has not yet heard from every listed seed. It must wait for
    /// them, because another seed may also have formed a group on its own. A shared name may have addresses at which
    /// no seed will ever run, so those need only have been tried.
    /// </summary>
    private bool HasHeardEnough => _node?.Record?.Members.Count != 1
        || Links.Listed.All(link => link.Contact is not null || (Links.Shared is not null && link.Tried.IsCompleted));

    /// <summary>The silos that formed the group; null unless this silo was one of them and still has the same
    /// directory.</summary>
    public IReadOnlyList<string>? Founders =>
        _node?.Record is { } record && record.Nodes.Any(node => node.Name.Value == _node.Name)
            ? [.. record.Nodes.Select(node => SeedNames.SiloOf(node.Name.Value))]
            : null;

    /// <summary>Waits until a member of the group answers, and forms the group if there is none.</summary>
    /// <exception cref="FormationException">The seeds cannot be one cluster; the message says why.</exception>
    /// <exception cref="IOException">The port or the directory cannot be used.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (_node is not null) await _node.LoadAsync();
        _listener?.Start();
        Links.Start(_node is null ? null : _node.Introduce);
        await Task.WhenAny(Task.WhenAll(Links.Listed.Select(link => link.Tried)),
            Task.Delay(SurveyLimit, cancellationToken));
        long started = TimeProvider.System.GetTimestamp();
        var notices = new LogThrottle(TimeProvider.System, NoticePeriod);
        while (true)
        {
            bool hasHeardEnough = HasHeardEnough;
            RequireOneCluster();
            if (_node is { IsOpen: false } && await ChooseNodesAsync(_node, started) is { } nodes)
                await _node.OpenAsync(nodes);
            if (Failure is { } failure) throw new FormationException(failure);
            if (hasHeardEnough && Links.Members.Count > 0 && _node is not { IsOpen: true, Record: null }) return;
            if (notices.TryPass()) LogWaiting();
            await Task.Delay(CheckPeriod, cancellationToken);
        }
    }

    /// <summary>
    /// Makes a new seed join the group, but only after its silo has started. If the seed joined earlier and its silo
    /// were then refused, a one-member group could be left with two members and no majority.
    /// </summary>
    public void JoinAfter(Task started)
    {
        if (_node is { IsOpen: false } node) _joining = Task.Run(() => JoinAsync(node, started));
    }

    /// <summary>Warns if a seed is missing. If all of them answer, the start is only slow.</summary>
    public void LogWaiting()
    {
        IReadOnlyList<SeedContact> answering = Links.Contacts;
        string[] missing = [.. answering.SelectMany(seed => seed.Hello.Members).Distinct()
            .Except(answering.Select(seed => seed.Node)).Select(SeedNames.SiloOf)];
        string role = _own?.Listens.Port is not { } port ? "not a seed"
            : Links.Listed.Any(link => link.Address.Port == port) ? $"a seed on port {port}"
            : $"only a spare seed, because it listens on port {port} and Seeds does not list that port";
        if (Links.Listed.Any(link => !IsOwn(link)
            && (link.Contact is not { } seed || Links.WhyForeign(seed.Hello) is not null)))
            SeedLog.Waiting(_logger, role, Links.Describe());
        else if (_node is { IsOpen: false, Agreement.Obstacle: { Length: > 0 } obstacle } && Links.Members.Count == 0)
            SeedLog.Founding(_logger, obstacle);
        else if (missing.Length > 0)
            SeedLog.Waiting(_logger, role, $"These seeds of the cluster do not answer: {string.Join(", ", missing)}.");
        else SeedLog.WaitingForLeader(_logger);

        // A lone seed can be slow to answer itself.
        bool IsOwn(SeedLink link) => Links.Listed.Count == 1 && link.Address == _own?.Address;
    }

    /// <summary>
    /// Waits until the table keeps its majority without this seed, and warns if it does not. A second call does
    /// nothing.
    /// </summary>
    public async Task AgreeToStopAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _isStopping, true)) return;
        if (_node is not null && await _node.AgreeToStopAsync(limit, cancellationToken) is { } left)
            SeedLog.LeavesBehind(_logger, left);
    }

    /// <summary>Lets the group forget the seeds of silos that the store has forgotten.</summary>
    public void ForgetWith(Func<string, bool> isForgotten) => _node?.IsForgotten = isForgotten;

    /// <summary>
    /// Whether a silo has a replica of the table, even if it does not answer. While the table has no leader, any silo may.
    /// </summary>
    public bool HasReplicaOn(string silo) => Links.Holders.Count == 0 || Links.Members.Any(seed =>
        (seed.Hello.Replicas ?? seed.Hello.Members).Any(node => SeedNames.SiloOf(node) == silo));

    public Task HandOverAsync() => _node?.HandOverAsync() ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true)) return;
        await _stopping.CancelAsync();
        await _joining;
        await Store.DisposeAsync();
        await Links.DisposeAsync();
        if (_listener is not null) await _listener.DisposeAsync();
        if (_node is not null) await _node.DisposeAsync();
    }

    /// <summary>
    /// Chooses the nodes with which this seed forms a group, or through which it joins one; null if the seed's node
    /// must not be opened yet.
    /// </summary>
    private async Task<string[]?> ChooseNodesAsync(SeedNode node, long started)
    {
        if (node.Record is not null) return [];
        // The group may have admitted this node in an earlier run that ended before the node heard of it.
        if (Links.Members is { Count: > 0 } members)
            return members.Any(seed => seed.Hello.Members.Contains(node.Name))
                ? [.. members.Select(m => m.Node)]
                : null;
        SeedContact?[] listed = [.. Links.Listed.Select(link => link.Contact)];
        if (!listed.All(seed => seed is { Hello.Group: null } && Links.WhyForeign(seed.Hello) is null)) return null;
        // Seeds that are not listed may hold the table. They keep calling the listed addresses.
        TimeSpan listened = TimeProvider.System.GetElapsedTime(Math.Max(started, Links.LastFoundAt));
        if (Links.KnowsGroup || listened < _own!.ListenFirst) return null;
        string[]? founders = Links.Shared is null
            ? [.. listed.Select(seed => seed!.Node).Distinct()]
            : await node.Agreement.AgreeAsync();
        if (founders is null) return null;
        if (founders.GroupBy(SeedNames.SiloOf).FirstOrDefault(silo => silo.Count() > 1) is { } twice)
            throw new FormationException($"Two seeds are named {twice.Key}. Give each silo its own OrleansRaft:Name.");
        return founders.Contains(node.Name) ? founders : null;
    }

    private void RequireOneCluster()
    {
        SeedHello[] others = [.. Links.Listed.Select(link => link.Contact?.Hello).OfType<SeedHello>()
            .Where(hello => hello.Address != _own?.Address.ToString())];
        if (others.FirstOrDefault(hello => hello.Node == _node?.Name) is { } twin)
            throw new FormationException($"The seed at {twin.Address} runs on this silo's data directory, or on a copy "
                + "of it. Give each silo its own directory.");
        if (others.FirstOrDefault(hello => hello.Epoch > _own?.Epoch && hello.Group is not null
            && hello.ClusterId == Links.ClusterId && Links.WhyForeign(hello) is not null) is { } later)
            throw new FormationException($"The seed at {later.Address} has begun a new membership table. Set " +
                $"OrleansRaft:SeedEpoch to {later.Epoch} on this silo too.");
        // One seed that is set up wrongly must not keep the others from starting.
        if (_node?.Record?.Members.Count > 1) return;
        SeedHello[] formed = [.. others.Where(hello => hello.Group is not null)];
        if (formed.Length > 0 && formed.All(hello => Links.WhyForeign(hello) is not null))
            throw new FormationException($"The seeds belong to another cluster ({Links.Describe()}). To "
                + "join them, this silo needs their ClusterId and no 'seed' or 'store' folder of another cluster. Two "
                + "clusters cannot be merged, and 'store' holds the data: decide which to keep before deleting it.");
    }

    private async Task JoinAsync(SeedNode node, Task started)
    {
        try
        {
            await Task.WhenAny(started).WaitAsync(_stopping.Token);
            if (!started.IsCompletedSuccessfully) return;
            IReadOnlyList<SeedContact> members;
            while ((members = Links.Members).Count == 0) await Task.Delay(CheckPeriod, _stopping.Token);
            await node.OpenAsync([.. members.Select(member => member.Node)]);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
        {
            // The silo is stopping.
        }
        catch (Exception failure)
        {
            node.Fail(failure);
        }
    }
}
