using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Puts this silo's histories and feeds into the catalog. A silo does that once, so that a stopped one stays away.</summary>
internal sealed class RecorderRegistrar(SiloStates states, Named<IFeedProvider> providers)
{
    private readonly OnceEach<StateRules> _classes = new(states.Runtime);

    /// <summary>Must come before each write and clear.</summary>
    public async ValueTask RegisterAsync(StateRules? rules, CancellationToken token)
    {
        if (rules is { HasRecorders: true } && !_classes.IsDone(rules)) await _classes.RunAsync(rules, AddAsync, token);
    }

    /// <summary>Whether this silo's build declares this history or feed.</summary>
    public async Task<bool> HasAsync(Recorder recorder, CancellationToken token) =>
        await states.FindRulesAsync(recorder.Class, token) is { } rules && (recorder.Feed is { } stream
            ? rules.Feeds.Exists(feed => (feed.Provider, feed.Namespace) == (stream.Provider, stream.Namespace))
            : rules.History is not null);

    public IFeedProvider? FindProvider(string name) => providers.Find(name);

    /// <exception cref="OrleansConfigurationException">The silo has no such provider.</exception>
    public IFeedProvider ProviderOf(StateRules rules, FeedRule feed) => FindProvider(feed.Provider)
        ?? throw new OrleansConfigurationException($"The feed of {rules.Class} needs the stream provider '{feed.Provider}'. "
            + $"Add it to this silo with AddOrleansRaftStreams(\"{feed.Provider}\"), from the package Orleans.Raft.Streaming.");

    private async Task AddAsync(StateRules rules)
    {
        // Only the new keys show all kinds.
        await states.Rows.Layout.RequireMovedAsync(default);
        string name = await states.Names.FindAsync(rules.Class, default);
        List<Recorder> wanted = rules.History is { } keep ? [new(name, Feed: null) { Keep = keep }] : [];
        foreach (FeedRule feed in rules.Feeds)
        {
            int queue = await ProviderOf(rules, feed).FindQueueAsync(FeedStream.NameOf(feed.Namespace));
            wanted.Add(new(name, new(feed.Provider, feed.Namespace, queue)) { SendsExisting = feed.SendsExisting });
        }
        var keeper = new RecorderKeeper(states.Rows);
        await keeper.AddAsync([.. wanted], await states.Classes.KindsOfAsync(rules.Class, default), default);
        // More kinds may have come meanwhile, whose writers have not seen the recorders.
        await keeper.CoverAsync(name, await states.Classes.KindsOfAsync(rules.Class, default), default);
        // A rollback may come before the first event.
        foreach (FeedStream feed in wanted.Select(one => one.Feed).OfType<FeedStream>())
            await FindProvider(feed.Provider)!.RememberSubscribersAsync(feed);
    }
}
