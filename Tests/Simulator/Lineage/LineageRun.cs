using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Up to three clusters around one destination. The seed draws what happens to them, and the faults during each event.
/// After each, the clusters must come to rest as a model says, which reads no record of the lineage.
/// </summary>
internal sealed partial class LineageRun(int seed, FaultPoints faults = default, Action<string>? trace = null)
{
    private const int Events = 9;

    private readonly LineageWorld _world = new(seed, faults, trace);
    private readonly List<Region> _regions = [];

    // The model: the stores that nothing has replaced, those whose standby was promoted, and who has replaced whom.
    private readonly List<Guid> _current = [];
    private readonly HashSet<Guid> _promoted = [];
    private readonly Dictionary<Guid, Guid> _successors = [];
    private readonly Dictionary<Guid, List<Moment>> _moments = [];

    // The stores that a restore or a standby has begun from, each with the time that was restored.
    private readonly List<(Guid Store, DateTimeOffset? At, Region Heir)> _restored = [];
    private int _names;

    /// <summary>The events and their outcomes.</summary>
    public List<string> Story { get; } = [];

    /// <summary>Whether the clusters take only scheduled backups, which no standby can follow.</summary>
    private bool IsScheduled => seed % 4 == 2;

    private BackupSettings Usual => field ??= new(
        "", TimeSpan.FromSeconds(seed % 8 == 2 ? 6 : 25), new(TimeSpan.FromDays(7), null), null, RestoreFrom: "", null)
    {
        Faults = _world.Faults,
        Continuous = IsScheduled ? null
            : new(TimeSpan.FromSeconds(_world.OneIn(4) ? 5 : 1), TimeSpan.FromDays(1), TimeSpan.FromDays(7)) { Faults = _world.Faults },
    };

    private bool HasRoom => _regions.Count < 3;

    /// <returns>The first violation; null if there is none.</returns>
    public string? Run()
    {
        string[] waivers = [Evidence.EmptySourceWaiver, Evidence.UnreadableDestinationWaiver];
        Add(Usual with { BeginEmpty = waivers }, "east").Start();
        if (IsScheduled) Tell("scheduled", _regions[0]);
        Settle();
        Func<bool>[] events = [Restore, Restore, Follow, Follow, Promote, Promote, Clone, Stop, Lose, Return, Return, Remount, Choose];
        for (int done = 0; Rest() && done < Events; done++)
        {
            (_world.Share.HasFaults, _world.IsBusy) = (_world.OneIn(2), _world.OneIn(2));
            while (!events[_world.Random.Next(events.Length)]()) continue;
            Settle();
        }
        return _world.Violation;
    }

    private Region Add(BackupSettings settings, string seeds, Region? copyOf = null)
    {
        _regions.Add(new Region(_world, $"cluster-{++_names}", settings, copyOf) { Seeds = seeds });
        return _regions[^1];
    }

    private Region? Pick(Predicate<Region> fits) => _regions.FindAll(fits) is [_, ..] some ? some[_world.Random.Next(some.Count)] : null;

    private bool Tell(string what, Region region)
    {
        Story.Add(what);
        _world.Note($"== {what}: {region}{(_world.Share.HasFaults ? ", with faults" : "")}");
        return true;
    }

    private void Pass(double mostSeconds) => _world.Root.RunFor(Draw(mostSeconds));

    private TimeSpan Draw(double mostSeconds) => TimeSpan.FromSeconds(mostSeconds * _world.Random.NextDouble());

    /// <summary>Injects this event's faults, and ends them. A platform then starts the refused silos once more.</summary>
    private void Settle()
    {
        for (int left = _world.Random.Next(2, 9); _world.Share.HasFaults && left > 0; left--)
        {
            Pass(3);
            if (Pick(region => region.IsUp) is not { } victim) break;
            switch (_world.Random.Next(5))
            {
                case 0: _world.Share.DownUntil = _world.Root.Time.Now + Draw(6); break;
                case 1: victim.InterruptStore(Draw(4)); break;
                case 2: victim.Cluster.ClientLoss = _world.Random.NextDouble() / 5; break;
                default: victim.Restart(victim.Silos[_world.Random.Next(victim.Silos.Count)]); break;
            }
        }
        _world.Share.HasFaults = false;
        _regions.ForEach(region => region.Cluster.ClientLoss = 0);
        for (int round = 0; round < 2; round++)
        {
            Until(() => _regions.Find(region => region.IsUp && !(region.Cluster.AllGroupsHaveLeaders() && region.Silos.TrueForAll(
                silo => silo.State.Refusal is not null || silo.State.IsSettled))) is { } open
                ? $"{open} neither serves nor is refused: {string.Join("; ", open.Silos.Select(silo => silo.State))}"
                : null);
            foreach (Region region in round == 0 ? _regions : [])
                region.Silos.FindAll(silo => silo.State.Refusal is not null).ForEach(region.Restart);
        }
    }

    private void Until(Func<string?> findComplaint)
    {
        for (int seconds = 0; _world.Violation is null && findComplaint() is { } complaint; seconds += 2)
        {
            _world.Require(seconds < 180, complaint);
            _world.Root.RunFor(TimeSpan.FromSeconds(2));
        }
    }

    private bool Rest()
    {
        _world.IsBusy = false;
        foreach (Region region in _regions.FindAll(region => region.Serves)) region.Cluster.Run(region.Silos[0].TryWriteAsync);
        _world.Root.RunFor(TimeSpan.FromSeconds(6));
        Until(() =>
        {
            foreach (Region region in _regions.FindAll(region => region.IsUp))
            {
                region.Store = region.Read(BackupRecords.Schedule)?.Store;
                if (region is not { Serves: true, IsAway: false, Store: { } store } || _promoted.Contains(store)) continue;
                if (!_current.Contains(store)) _current.Add(store);
                _successors.Remove(store);
            }
            return _regions.Where(region => region.IsUp).Select(FindComplaint).FirstOrDefault(complaint => complaint is not null);
        });
        if (_world.Violation is not null) return false;
        foreach (Region region in _regions.FindAll(region => region is { Serves: true, IsAway: false })) NoteShipped(region, region.ReadKeys());
        _world.Root.RunFor(TimeSpan.FromSeconds(1));
        return true;
    }

    private void NoteShipped(Region region, HashSet<string> keys) => _moments[region.Store!.Value] =
        [.. _moments.GetValueOrDefault(region.Store.Value, []), new Moment(region, _world.Root.Time.GetUtcNow(), [.. keys])];

    private string? FindComplaint(Region region)
    {
        if (region.IsIn(ServingPhase.Standby))
        {
            StandbyRecord standby = region.Read(BackupRecords.Standby)!;
            return _current is [var only] && standby.Folder == StoredBackup.FolderOf(only) && standby is not { Problem: null, CaughtUp: not null }
                ? $"{region} does not follow: {standby}"
                : null;
        }
        bool mustRetire = region.WasDemoted || (region.Store is { } own && _promoted.Contains(own));
        if (region.IsIn(ServingPhase.Retired)) return mustRetire ? null : $"{region} is retired without a command";
        if (!region.Serves || region.Store is not { } store) return $"{region} does not serve: {region.Silos[0].State}";
        string?[] problems = [.. region.Silos.Select(silo => silo.State.LineageProblem)];
        if (region.IsAway) return problems.Contains(null) ? $"{region} trusts an empty mount point" : null;
        if (mustRetire) return $"{region} serves beside its promoted standby";
        if (_regions.Find(other => other != region && other.Store == store) is { } twin) return $"{region} and {twin} share a folder";
        HashSet<string> keys = region.ReadKeys();
        return !keys.IsSupersetOf(region.Keys) ? $"{region} lacks {string.Join(' ', region.Keys.Except(keys))}"
            : ReadBackup(store)?.SetEquals(keys) != true ? $"the backup of {region} differs from its store"
            : _current.Count > 1 && problems.Any(problem => problem?.Contains("timelines", StringComparison.Ordinal) != true)
                ? $"{region} does not report the other history"
            : _current.Count == 1 && problems.Max() is { } problem ? $"{region} reports in vain that {problem}"
            : null;
    }

    /// <summary>Null if the latest moment cannot be restored.</summary>
    private HashSet<string>? ReadBackup(Guid store) => _world.Root.Run(async () =>
    {
        using var source = new BackupSource(new MountedPlace(() => new SimulatedPlace(_world.Share.Files), StoredBackup.FolderOf(store)), key: null);
        try
        {
            return await source.OpenLatestAsync(latest: null, _world.Root.Time.GetUtcNow(), default) is { } backup
                ? await backup.ReadAsync(default).Select(row => Encoding.ASCII.GetString(row.Key.Span)).ToHashSetAsync()
                : null;
        }
        catch (BackupException)
        {
            return null;
        }
    });

    /// <summary>A time at which the destination had these keys of a store.</summary>
    private sealed record Moment(Region Owner, DateTimeOffset Time, HashSet<string> Keys);
}
