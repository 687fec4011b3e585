using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Simulator;

/// <content>The events. Each returns false if no cluster fits it.</content>
internal sealed partial class LineageRun
{
    /// <summary>One new cluster starts with the usual settings, or two do at once.</summary>
    private bool Restore()
    {
        if (!HasRoom) return false;
        Guid from = _current[_world.Random.Next(_current.Count)];
        (bool isNamed, bool isEarlier, bool isCalm) = (_world.OneIn(3), _world.OneIn(4), !_world.Share.HasFaults);
        Moment moment = _moments[from][isEarlier ? 0 : ^1];
        Region owner = _moments[from][^1].Owner;
        string seeds = _world.OneIn(2) ? owner.Seeds : $"other-{_names}";
        string? obstacle = !isNamed && _current.Count > 1 ? "has guessed one of several histories"
            : !isNamed && owner.IsOfPromotion && seeds != owner.Seeds ? "restores itself after its replacement"
            : !isNamed && seeds != owner.Seeds ? "has taken over the backups of a cluster with other seeds"
            : isEarlier && _restored.Exists(one => (one.Store, one.At) == (from, moment.Time) && HasBackups(one.Heir))
                ? "restores an old time again"
            : null;
        bool lives = owner is { Serves: true, IsAway: false };
        BackupSettings settings =
            Usual with { RestoreFrom = isNamed ? StoredBackup.FolderOf(from) : "", RestoreAt = isEarlier ? moment.Time : null };
        List<Region> added = [Add(settings, seeds)];
        if (HasRoom && isCalm && _world.OneIn(4)) added.Add(Add(settings, seeds));
        Tell(isNamed ? "named-restore" : "restore", added[0]);
        added.ForEach(region => region.Start());
        Settle();
        _world.Require(obstacle is not null || lives || added.Exists(region => region.Serves)
            || (added[0].Silos.Exists(silo => silo.AsksForWaiver) && _restored.Exists(one => one.Store == from)),
            $"{added[0]} is refused in vain: {added[0].Silos[0].State.Why}");
        foreach (Region region in _world.Violation is null ? added : [])
        {
            region.Store = region.Read(BackupRecords.Schedule)?.Store;
            if (!region.Serves)
            {
                Tell("refused", region);
                Discard(region);
                continue;
            }
            _world.Require(obstacle is null, $"{region} {obstacle}");
            _world.Require(!lives || !isCalm, $"{region} has replaced the live {owner}");
            _world.Require(!isEarlier || !region.ReadKeys().Overlaps(owner.Keys.Except(moment.Keys)), $"{region} has later writes");
            Succeed(from, region, moment.Keys, owner.IsOfPromotion);
        }
        // A store has one successor, and the model cannot know which of two restores has claimed it first.
        if (added.Count(region => region.Serves) > 1) _successors.Remove(from);
        return true;
    }

    private void Succeed(Guid from, Region heir, HashSet<string> keys, bool isOfPromotion)
    {
        _current.Remove(from);
        _restored.Add((from, heir.Settings.RestoreAt, heir));
        (_successors[from], heir.IsOfPromotion) = (heir.Read(BackupRecords.Schedule)!.Store, isOfPromotion);
        heir.Keys.UnionWith(keys);
    }

    private bool HasBackups(Region region) => _world.Share.Files.Keys.Any(
        name => StoreFamily.StoreOf(name) == region.Store && StoreFamily.IsBackup(new PlacedFile(name, 0)));

    private bool Follow()
    {
        if (IsScheduled || !HasRoom || _current.Count > 1) return false;
        Add(Usual with { RestoreFrom = null, Follow = "" }, $"west-{_names}").Start();
        return Tell("standby", _regions[^1]);
    }

    private bool Promote()
    {
        if (Pick(region => region.IsIn(ServingPhase.Standby) && region.Silos[0].State.Standby!.Moment is not null) is not { } standby)
            return false;
        Guid from = StoreFamily.StoreOf(standby.Silos[0].State.Standby!.Folder!)!.Value;
        (Moment moment, bool isOnly, bool chooses) = (_moments[from][^1], _current.SequenceEqual([from]), _world.OneIn(4));
        Region first = moment.Owner;
        if (isOnly && first is { Serves: true, IsAway: false } && _world.OneIn(2))
        {
            first.WasDemoted = Tell("demote", first);
            Until(() => Ask(() => new StandbyControl(first.Client, first.Client.Time).DemoteAsync(default)));
        }
        Tell("promote", standby);
        var control = new StandbyControl(standby.Client, standby.Client.Time) { ChoosesHistory = chooses };
        _world.Root.Begin(PromoteAsync);
        Settle();
        string? refusal = Ask(PromoteAsync);
        if (refusal is not null)
        {
            _world.Require(_promoted.Contains(from) || !(isOnly || chooses), $"{standby} is not promoted: {refusal}");
            return Tell("not-promoted", standby);
        }
        _world.Require(_promoted.Add(from) && (isOnly || chooses), $"{standby} was promoted although another history exists");
        Succeed(from, standby, first.WasDemoted ? first.Keys : moment.Keys, isOfPromotion: true);
        Until(() => standby.Serves ? null : $"the promoted {standby} does not serve");
        return true;

        Task<string> PromoteAsync() => control.PromoteAsync(BackupRecords.NewId(standby.Client), default);
    }

    /// <returns>Why the command has failed; null if it has not.</returns>
    private string? Ask(Func<Task<string>> command)
    {
        var running = _world.Root.Begin(command);
        _world.Root.RunUntil(() => running.HasEnded, TimeSpan.FromMinutes(3), "the command has ended");
        return running.Failure?.Message;
    }

    private bool Clone()
    {
        if (!HasRoom || Pick(region => region is { Serves: true, IsAway: false }) is not { } original) return false;
        Pass(2);
        Region copy = Add(original.Settings, original.Seeds, original);
        copy.Keys.UnionWith(original.Keys);
        copy.IsOfPromotion = original.IsOfPromotion;
        Pass(3);
        copy.Start();
        return Tell("clone", copy);
    }

    private bool Stop()
    {
        if (Pick(region => region.IsUp) is not { } region) return false;
        Tell("stop", region);
        Pass(3);
        region.Cluster.Run(() => Tasks.AwaitAllAsync(region.Silos.ConvertAll(silo => silo.StopAsync())));
        if (region.Serves && region.Silos.Exists(silo => silo.HasWarned))
        {
            _world.Require(region.IsAway || _world.Share.HasFaults, $"{region} cannot ship at its stop");
        }
        else if (region.Serves && !IsScheduled)
        {
            _world.Require(ReadBackup(region.Store!.Value)?.IsSupersetOf(region.Keys) == true, $"{region} has stopped without shipping");
            NoteShipped(region, region.Keys);
        }
        region.Crash();
        return true;
    }

    private bool Lose()
    {
        if (Pick(_ => true) is not { } region) return false;
        bool wasStandby = region.IsIn(ServingPhase.Standby);
        Pass(2);
        region.Crash();
        Tell(!_world.OneIn(3) && _regions.Remove(region) ? "loss" : "crash", region);
        if (!wasStandby || _current.Count > 1 || _regions.Exists(other => other.IsIn(ServingPhase.Standby))
            || Pick(other => other is { Serves: true, IsAway: false }) is not { } first) return true;
        Settle();
        Until(() => Ask(async () => await new StandbyControl(first.Client, first.Client.Time).PlanDemotionAsync(default) is var plan
            && plan.Contains("Warning", StringComparison.Ordinal) ? plan : throw new InvalidOperationException("demote does not warn")));
        return true;
    }

    private bool Return()
    {
        if (Pick(region => !region.IsUp) is not { } region) return false;
        region.Start();
        return Tell("return", region);
    }

    private bool Remount()
    {
        if ((Pick(region => region.IsAway) ?? Pick(region => region.Serves)) is not { } region) return false;
        Pass(3);
        region.IsAway = !region.IsAway;
        return Tell(region.IsAway ? "unmount" : "mount", region);
    }

    /// <summary>A person ends a contest, and keeps only one store and those that it has replaced.</summary>
    private bool Choose()
    {
        if (_current.Count < 2) return false;
        Guid kept = _current[_world.Random.Next(_current.Count)];
        _regions.FindAll(region => region.Store != kept).ForEach(Discard);
        foreach (Guid store in _moments.Keys.Where(store => !LeadsTo(store))) RemoveFolder(store);
        _current.RemoveAll(store => store != kept);
        return Tell("choice", _moments[kept][^1].Owner);

        bool LeadsTo(Guid store) => store == kept || (_successors.TryGetValue(store, out Guid next) && LeadsTo(next));
    }

    private void Discard(Region region)
    {
        region.Crash();
        _regions.Remove(region);
        if (region.Store is { } store) RemoveFolder(store);
    }

    private void RemoveFolder(Guid store)
    {
        foreach (string name in _world.Share.Files.Keys.Where(name => StoreFamily.StoreOf(name) == store).ToArray())
            _world.Share.Files.Remove(name);
    }
}
