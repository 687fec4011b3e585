using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>Brings a node into its cluster, and says what it waits for meanwhile.</summary>
internal sealed class NodeEntrance(OrleansRaftOptions options, SiloSurroundings surroundings, ILogger logger)
{
    private static readonly TimeSpan NoticePeriod = TimeSpan.FromSeconds(5);

    /// <summary>The silos of a healthy cluster may start so far apart. Only a longer wait is a warning.</summary>
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SurveyPeriod = TimeSpan.FromSeconds(1);

    private volatile bool _mayForm;
    private volatile bool _hasFoundStore;

    /// <summary>Whether the node asks the other silos before it forms a store. Slots know all their nodes.</summary>
    private bool LooksAround => options is { Slots: null, Controller.SelfRepair: not null };

    public StoreNodeOptions Complete(StoreNodeOptions node) => !LooksAround ? node : node with
    {
        MayForm = () => _mayForm,
        Contacts = surroundings.Contacts,
        Signs = surroundings.SignsOf,
    };

    /// <summary>Why a node is not part of its cluster yet.</summary>
    public string DescribeWait(StoreNode store) =>
        store.WhyNotAdmitted is { } why ? $"{store.Name} cannot join yet: {why}"
        : store is { Storage.Formation: not null, WaitingFor: [] } ? $"{store.Name} has its data, and opens its replicas"
        : store.Storage.Formation is not null ? $"{store.Name} has its data, and waits for an answer from any of " +
            $"{string.Join(", ", store.WaitingFor)}"
        : _hasFoundStore ? $"{store.Name} has no data and the cluster has a store already, so it waits until a silo " +
            "that holds the store admits it. To begin with an empty store, empty the directories of all silos"
        : options.JoinsAs(store.Name) ? $"{store.Name} waits until a silo that holds the store admits it. If there " +
            "is no store yet, name the silos that form it in OrleansRaft:Nodes"
        : $"{store.Name} is not part of a formed cluster yet: " + (store.WaitingFor is { Count: > 0 } nodes
            ? $"it waits for {string.Join(", ", nodes)} to form the cluster"
            : "all nodes have answered, and it waits for the cluster's record");

    /// <exception cref="FormationException">The node is refused.</exception>
    public async Task EnterAsync(StoreNode store, CancellationToken cancellationToken)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        bool isFounder = store.Storage.Formation is null && !options.JoinsAs(store.Name);
        Task survey = LooksAround && isFounder ? SurveyAsync(ended.Token) : Task.CompletedTask;
        try
        {
            using var timer = new PeriodicTimer(options.TickPeriod);
            var notices = new LogThrottle(TimeProvider.System, NoticePeriod);
            long began = TimeProvider.System.GetTimestamp();
            while (!store.Formed.IsCompleted)
            {
                if (store.WhyReplaced is { } refusal) throw new FormationException(refusal);
                if (survey.IsFaulted) await survey;
                if (notices.TryPass())
                {
                    if (store.WhyNotAdmitted is null && !_hasFoundStore && TimeProvider.System.GetElapsedTime(began) < UsualWait)
                        SiloNodeLog.WaitingAsUsual(logger, DescribeWait(store));
                    else SiloNodeLog.Waiting(logger, DescribeWait(store));
                }
                await timer.WaitForNextTickAsync(cancellationToken);
            }
            await store.Formed;
        }
        finally
        {
            await ended.CancelAsync();
            await Task.WhenAny(survey);
        }
    }

    /// <summary>Called once the node is part of its cluster.</summary>
    public Task RecordAsync(CancellationToken cancellationToken) =>
        LooksAround ? surroundings.RecordStoreAsync(cancellationToken) : Task.CompletedTask;

    /// <summary>Keeps asking, because a silo with a store may come up while this one waits for the other founders.
    /// </summary>
    private async Task SurveyAsync(CancellationToken cancellationToken)
    {
        while (!await surroundings.HasStoreAsync(cancellationToken))
        {
            _mayForm = true;
            await Task.Delay(SurveyPeriod, cancellationToken);
            _mayForm = false;
        }
        _hasFoundStore = true;
    }
}
