using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Gives the states a history and a feed in the middle of their life, and checks both against the acknowledged writes. No silo's release
/// has them, so the writers learn of them only from the guards.
/// </summary>
internal sealed class RecordingModel(StateWorld world)
{
    public static readonly string[] AllWork = ["kept versions", "past moments", "erased histories", "feed events", "existing states"];

    private static readonly FeedStream s_stream = new("shop", nameof(Person), Queue: 0);

    private readonly Dictionary<string, List<Acknowledged>> _versions = StateWorld.Addresses.ToDictionary(state => state.Path, _ => new List<Acknowledged>());
    private readonly Dictionary<string, List<FeedEvent>> _events = StateWorld.Addresses.ToDictionary(state => state.Path, _ => new List<FeedEvent>());
    private readonly List<(StateAddress State, long Replaced, long Version, Person? Value)> _published = [];
    private readonly Dictionary<string, long> _lastSequence = [];
    private readonly HashSet<string> _seenRows = [];
    private readonly HashSet<string> _recordedKinds = [];

    public static IEnumerable<string> SplitKeys =>
        [Outbox, Outbox + "8", .. StateWorld.Addresses.Select(state => state.Path + "/history/")];

    /// <summary>The feed's stream, if real readers deliver it to <see cref="Take"/>. Otherwise this model empties the outbox.</summary>
    public FeedStream? Delivered { get; set; }

    private Recorder[] Recorders =>
        [new(nameof(Person), Feed: null) { Keep = TimeSpan.FromDays(1) }, new(nameof(Person), Delivered ?? s_stream) { SendsExisting = true }];

    private static string Outbox => s_stream.KeysIn(StateWorld.Service).Outbox;

    /// <summary>Whether a write that begins now must be recorded.</summary>
    public bool Records(StateAddress state) => _recordedKinds.Contains(state.Kind.Prefix);

    public async Task AddAsync(StateRows rows)
    {
        await rows.Layout.RequireMovedAsync(default);
        var keeper = new RecorderKeeper(rows);
        await keeper.AddAsync(Recorders, world.Kinds, default);
        string[] kinds = world.Kinds;
        await keeper.CoverAsync(nameof(Person), kinds, default);
        _recordedKinds.UnionWith(kinds);
    }

    public async Task SendExistingAsync(StateRows rows, bool resends)
    {
        var keeper = new RecorderKeeper(rows);
        if (resends) await keeper.ResendAsync([Recorders[1]], default);
        while ((await Together.AllAsync(ExistingStates.ListDue(rows, await keeper.FinishAsync(default))
            .Select(due => due.TryAdvanceAsync(first => CheckResentAsync(due.Kind, first), default)))).Contains(true))
            continue;
    }

    public void ForgetVersions(StateAddress state) => _versions[state.Path].Clear();

    /// <param name="replaced">The version that the write has expected.</param>
    public void NoteWrite(StateAddress state, RecordVersion replaced, long version, Person? value, DateTimeOffset now)
    {
        // The clear of a state without a row is no change.
        if (version == 0) return;
        _versions[state.Path].Add(new(version, value, now));
        _published.Add((state, replaced.Number, version, value));
    }

    /// <summary>Only the state's own writer may call this, so that no write is under way.</summary>
    public async Task CheckHistoryAsync(StateRows rows, StateAddress state, Random random)
    {
        if (!Records(state)) return;
        var history = new StateHistory(rows, state);
        List<Acknowledged> written = _versions[state.Path];
        if (random.Next(8) == 0)
        {
            written.Clear();
            await history.EraseAsync(default);
            world.Count("erased histories");
            return;
        }
        KeptVersion[] kept = await history.ListAsync(long.MaxValue, limit: 1000, default).ToArrayAsync();
        foreach (Acknowledged write in written.TakeLast(4))
        {
            if (Array.Find(kept, version => version.Version == write.Version) is not { WrittenAt: not null } found
                || !await HasValueAsync(history, found, write.Value))
                world.Violation($"the history of the state {state} lacks the version {write.Version}, {write.Value}");
            world.Count("kept versions");
        }
        if (written is []) return;
        Acknowledged past = written[random.Next(written.Count)];
        // Only an expiry or a write without an answer can have replaced it before its answer came.
        KeptVersion? then = await history.FindAsOfAsync(past.At, default);
        if (!(then?.Version >= past.Version && then.WrittenAt <= past.At))
            world.Violation($"the state {state} had the version {past.Version} at {past.At:o}, and its history says {then}");
        world.Count("past moments");
    }

    /// <summary>Notes an event when it first arrives.</summary>
    public void Take(FeedEvent change, long sequence = long.MaxValue)
    {
        _lastSequence[change.State.Path] = sequence;
        List<FeedEvent> earlier = _events[change.State.Path];
        if (earlier is [.., var last] && last.Version > change.Version)
            world.Violation($"the feed has the version {change.Version} of the state {change.State} after {last.Version}");
        if (change.Cause != FeedCause.Existing && earlier.Exists(other => (other.Version, other.Cause) == (change.Version, change.Cause)))
            world.Violation($"the feed has the version {change.Version} of the state {change.State} twice");
        earlier.Add(change);
        world.Count(change.Cause == FeedCause.Existing ? "existing states" : "feed events");
    }

    /// <summary>Takes the events out of the outbox, as the queue's reader does.</summary>
    public async Task ConsumeAsync(StateRows rows)
    {
        if (Delivered is not null) return;
        KeyValueEntry[] found = await rows.Store.ScanAsync(KeyRange.Prefix(Outbox)).ToArrayAsync();
        foreach (KeyValueEntry row in found.Where(row => _seenRows.Add(ProviderKeys.Describe(row.Key))))
            Take(FeedEvent.Decode(EventRow.Decode(row.Key, row.Value).Events.Single()));
        if (found is not []) await found.Aggregate(new WritePlan(), (plan, row) => plan.Delete(row.Key, Reason.Feed)).CommitAsync(rows.Store, default);
    }

    /// <summary>A subscriber's copy must equal the states. No write may be under way.</summary>
    public async Task CheckFeedAsync(StateRows rows)
    {
        await ConsumeAsync(rows);
        foreach ((StateAddress state, long replaced, long version, Person? value) in _published)
        {
            if (!_events[state.Path].Exists(change => change.Version > replaced && change.Version <= version
                && change.Cause == (value is null ? FeedCause.Cleared : FeedCause.Written)
                && (change.Value is not { } bytes || Person.Decode(bytes) == value)))
                world.Violation($"the feed lacks the change of the state {state} to {value}");
        }
        foreach (SimulatedGrain grain in world.Grains)
        {
            (ReadOnlyMemory<byte>? last, bool isNewer) =
                _events[grain.Address.Path] is [.., var change] ? await change.ReadValueAsync(rows.Records, default) : default;
            if (isNewer || (last is { } bytes ? Person.Decode(bytes) : null) != grain.Known)
                world.Violation($"the feed's last event for the state {grain.Address} is not {grain.Known}");
        }
    }

    /// <summary>This feed loses nothing, so the end of a resend must make the copy drop nothing.</summary>
    private Task CheckResentAsync(StateKind kind, long first)
    {
        foreach (StateAddress state in StateWorld.Addresses.Where(state => state.Kind == kind))
        {
            if (_events[state.Path] is [.., { Cause: FeedCause.Written or FeedCause.Existing }]
                && _lastSequence[state.Path] < first)
                world.Violation($"the end of a resend has overtaken the event of the state {state}");
        }
        return Task.CompletedTask;
    }

    private static async Task<bool> HasValueAsync(StateHistory history, KeptVersion version, Person? value)
    {
        try
        {
            return (await history.ReadValueAsync(version, default) is { } bytes ? Person.Decode(bytes) : null) == value;
        }
        catch (NoHistoryException)
        {
            return false;
        }
    }

    private sealed record Acknowledged(long Version, Person? Value, DateTimeOffset At);
}
