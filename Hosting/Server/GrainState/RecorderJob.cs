using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Registers this silo's histories and feeds, and sends the existing states to new feeds.</summary>
internal sealed partial class RecorderJob(SiloStates states, ILogger<RecorderJob> logger) : StateJob("recorders", states)
{
    private static readonly TimeSpan LongestCheckpointInterval = TimeSpan.FromMinutes(1);

    private readonly Dictionary<FeedStream, QueueWatch> _watches = [];
    private bool _hasCompared;

    /// <summary>A resend that could not advance in this silo's last turn.</summary>
    private ExistingStates? _stalled;

    public override void Check()
    {
        foreach (StateRules rules in States.AllRules)
            foreach (FeedRule feed in rules.Feeds) States.Recorders.ProviderOf(rules, feed);
    }

    public override async Task RunAsync(CancellationToken token)
    {
        if (Rows.Layout.Known != LayoutStage.Moved) return;
        foreach (StateRules rules in States.AllRules) await States.Recorders.RegisterAsync(rules, token);
        // IndexJob reads the catalog every second.
        IndexCatalog catalog = _hasCompared ? Rows.Catalog.Known : await CompareAsync(token);
        if (catalog.Recorders.Any(one => one.Kinds.Any(kind => kind.Since is null || kind.SentThrough is not null))
            && await States.HaveArrivedAsync(token))
            await TryAloneAsync("recorders", SendAsync, token);
        foreach (Recorder recorder in catalog.Recorders) await RequireReaderAsync(recorder, token);
        // This run began with that catalog, so a resend that any silo advances does not count as waiting.
        if (_stalled is { } stalled && ExistingStates.ListDue(Rows, catalog)
            .Any(due => (due.Stream, due.Progress) == (stalled.Stream, stalled.Progress)))
            throw new JobWaitsException(ExplainWait(stalled));
    }

    private static string ExplainWait(ExistingStates resend) =>
        $"Sending the existing states to the feed '{resend.Stream.Namespace}' waits " + (resend.WaitsForDeadLetters
            ? $"for its dead letters. Fix the subscriber, and run: kv streams resend {resend.Stream.Provider} all"
            : $"for a subscriber that is behind or missing, or for the reader of queue {resend.Stream.Queue} of "
                + $"'{resend.Stream.Provider}'. If this lasts, see 'kv streams' and the warning 404.");

    /// <summary>A stream provider watches its own queues, but a feed also outlasts its provider.</summary>
    private async Task RequireReaderAsync(Recorder recorder, CancellationToken token)
    {
        if (recorder.Feed is not { } feed || States.Recorders.FindProvider(feed.Provider) is not null) return;
        if (!_watches.TryGetValue(feed, out QueueWatch? watch))
            _watches[feed] = watch = new(Rows.Records, feed.KeysIn(Rows.Service), LongestCheckpointInterval);
        if (await watch.FindUnreadAsync(token) is null) return;
        throw new InvalidOperationException($"No silo reads the feed of {recorder.Class}, so its events pile up. "
            + $"Deploy the stream provider '{feed.Provider}', or run: kv state stop-feed {recorder.Class}");
    }

    [LoggerMessage(509, LogLevel.Warning, "This silo's build lacks the {Recorder} of {Class}, which continues nevertheless. "
        + "If it is no longer wanted, run: kv state stop-{Recorder} {Class}")]
    private static partial void LogLacked(ILogger logger, string recorder, string @class);

    [LoggerMessage(512, LogLevel.Warning, "The {Recorder} of {Class} records nothing so far, because no grain is known to keep a state of "
        + "this class in the store. Check the class, and the grain's storage. A generic grain's states join with their first write.")]
    private static partial void LogUnused(ILogger logger, string recorder, string @class);

    /// <summary>A line that was removed from the build must not look like a stop, nor one with the wrong class like a recording.</summary>
    private async Task<IndexCatalog> CompareAsync(CancellationToken token)
    {
        IndexCatalog catalog = await Rows.Catalog.ReadAsync(token);
        foreach (Recorder recorder in catalog.Recorders)
        {
            if (!await States.Recorders.HasAsync(recorder, token)) LogLacked(logger, recorder.Noun, recorder.Class);
            else if (recorder.Kinds is []) LogUnused(logger, recorder.Noun, recorder.Class);
        }
        _hasCompared = true;
        return catalog;
    }

    private async Task SendAsync(CancellationToken token)
    {
        for (bool advances = true; advances;)
        {
            advances = false;
            IndexCatalog catalog = await new RecorderKeeper(Rows).FinishAsync(token);
            foreach (ExistingStates due in ExistingStates.ListDue(Rows, catalog))
            {
                if (States.Recorders.FindProvider(due.Stream.Provider) is not { } provider) continue;
                string type = ProviderKeys.BytesOf(due.Kind.Type) is { } id ? $"{new GrainType(id)}" : due.Kind.Type;
                string name = ProviderKeys.TextOf(due.Kind.Name) ?? due.Kind.Name;
                bool hasAdvanced = await due.TryAdvanceAsync(
                    first => provider.PublishAsync(due.Stream.ResentName, (type, name, first)), token);
                if (hasAdvanced) advances = true;
                else _stalled = due;
            }
        }
    }
}
