using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>One life of a silo: the real driver and rules, and an application that obeys their verdict.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A killed silo disposes of nothing.")]
internal sealed class RegionSilo : IServingHost, ILogger
{
    private readonly Region _region;
    private readonly ClientProcess _process;
    private readonly RestoreAgreement _agreement;
    private readonly ServingDriver _driver;
    private readonly SimulatedPlace _share, _mountPoint;
    private bool _isDead, _hasGrains;

    public RegionSilo(Region region, string name, BackupSettings settings)
    {
        (_region, Name) = (region, name);
        _process = new ClientProcess(region.Cluster, (_, _) => { });
        (_share, _mountPoint) = (World.Share.Connect(Time, World.Random), new SimulatedPlace(region.MountPoint));
        _agreement = new RestoreAgreement(settings.Source != StoreSource.None, () => Task.FromResult<SiloStance[]>(
        [
            .. region.Silos.Where(other => other != this).Select(other => World.Share.HasFaults && World.OneIn(5)
                ? new SiloStance(other.Name, RestoreStance.NoAnswer)
                : new SiloStance(other.Name, other._agreement.Stance, other._agreement.EndVersion)),
        ]));
        _driver = new ServingDriver(new Mounted(settings, this), _process.Client, _agreement, this, this);
        region.Cluster.Begin(RunAsync);
        if (settings is { To: not null, Continuous: null }) region.Cluster.Begin(() => ScheduleAsync(settings));
    }

    public string Name { get; }

    public ServingState State => _driver.State;

    public string Seeds => _region.Seeds;

    public IEnumerable<ILocalReplica> Replicas =>
        _region.Cluster.Nodes.Values.SelectMany(node => node.Replicas).Where(replica => replica.Group != Core.GroupId.Meta);

    public KeyRange Locks => KeyRange.Prefix("~orleans/locks/");

    public long? FillSplitBytes => null;

    public bool StoresData { get; init; } = true;

    public Evidence? DirectoryEvidence { get; init; }

    IEnumerable<Evidence> IServingHost.DirectoryEvidence => DirectoryEvidence is null ? [] : [DirectoryEvidence];

    /// <summary>Whether it was refused for evidence of other data.</summary>
    public bool AsksForWaiver => AsksForWaiverIn(State);

    /// <summary>Whether its log says that the backup lacks writes.</summary>
    public bool HasWarned { get; private set; }

    private LineageWorld World => _region.World;

    private VirtualTime Time => World.Root.Time;

    private bool Passes => !_isDead && State is { WhyHeldBack: null, WhyClosed: null };

    public void Kill()
    {
        (_isDead, _share.IsCutOff) = (true, true);
        _process.Die();
        _region.Cluster.Begin(async () => await _driver.DisposeAsync());
    }

    public async Task StopAsync()
    {
        _driver.BeginStop();
        await DeactivateAsync();
        _driver.Report(new Observation.Drained());
        await _driver.TryShipLastAsync(default);
    }

    public async Task<bool> TryWriteAsync()
    {
        if (!Passes) return false;
        try
        {
            string key = World.NewKey();
            await _driver.Client.PutAsync(key, "1");
            return _region.Keys.Add(key);
        }
        catch (Exception failure) when (_isDead || failure is UnavailableException or OutcomeUnknownException)
        {
            return false;
        }
    }

    public Task<Observation.Surveyed> SurveyAsync() => Task.FromResult(new Observation.Surveyed(
        IsMember: true, State.HasLeaders || _region.Cluster.AllGroupsHaveLeaders(), NeedsAbsentSilos: _region.Cluster.Nodes.Count == 0));

    public async Task<bool> TryAloneAsync(string name, Func<CancellationToken, Task> work, CancellationToken token)
    {
        // A lock can expire while its holder still works.
        if (_region.Locks.GetValueOrDefault(name) is { _isDead: false } && !(World.Share.HasFaults && World.OneIn(20))) return false;
        _region.Locks[name] = this;
        try
        {
            await work(token);
            return true;
        }
        finally
        {
            if (_region.Locks.GetValueOrDefault(name) == this) _region.Locks.Remove(name);
        }
    }

    public async Task EnterAsync(ServingPhase phase, CancellationToken token)
    {
        await Time.AfterAsync(TimeSpan.FromMilliseconds(World.Random.Next(phase == ServingPhase.Demoting ? 2500 : 100)));
        if (phase == ServingPhase.Starting) _hasGrains = State.Phase == phase;
        if (phase != ServingPhase.Demoting) return;
        await DeactivateAsync();
        while (!_isDead && _region.Silos.Exists(silo => silo._hasGrains)) await Time.AfterAsync(TimeSpan.FromMilliseconds(100));
    }

    public void Publish(ServingState before, ServingState after)
    {
        if (after.Phase == before.Phase || _isDead) return;
        Inform($"{after.Phase}: {after.WhyNotReady}");
        World.Require(after.Refusal is null or IOException { InnerException: BackupException or IOException }
            || AsksForWaiverIn(after),
            $"{_region} is refused without a reason: {after.Refusal}");
        if (after.Phase == ServingPhase.Serving) _region.Cluster.Begin(RequireWholeAsync);
        if (after.Phase != ServingPhase.Retired) return;
        World.Require(!_hasGrains || after.Retirement!.IsReplaced, $"the grains of {_region} could not save");
        _hasGrains = false;
    }

    public void Inform(string what) => World.Note($"{_region}{Name}: {what}");

    public void Warn(string what) => Inform(what);

    public TimeSpan? NoteWork(string work, long done, long total) => null;

    public void Note(ScheduleRecord? record)
    {
    }

    public void NoteProgress(string work, long done, long total)
    {
    }

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        HasWarned |= eventId.Id == 648;
        Inform(formatter(state, exception));
    }

    private static bool AsksForWaiverIn(ServingState state) =>
        state.Refusal?.Message.Contains("OrleansRaft:BeginEmpty", StringComparison.Ordinal) == true;

    private async Task RunAsync()
    {
        for (_driver.Start(); !_isDead; await Time.AfterAsync(TimeSpan.FromMilliseconds(World.Random.Next(1500))))
        {
            if (World.IsBusy) await TryWriteAsync();
            foreach (Exception? failure in Enum.GetValues<ServingWork>().Select(_driver.FailureOf))
                if (!_isDead && failure is not (null or IOException or KeyValueException or BackupException)) World.Require(false, $"{failure}");
        }
    }

    /// <summary>Stands in for the silo's job, which needs Orleans.</summary>
    private async Task ScheduleAsync(BackupSettings settings)
    {
        for (; !_isDead; await Time.AfterAsync(TimeSpan.FromMilliseconds(World.Random.Next(2000))))
        {
            try
            {
                if (State is { IsConfirmed: true, Phase: ServingPhase.Serving, IsStopping: false })
                    await TryAloneAsync("backup", token => BackUpIfDueAsync(settings, token), default);
            }
            catch (Exception failure) when (_isDead || failure is KeyValueException)
            {
                Inform($"no backup: {failure.Message}");
            }
        }
    }

    private async Task BackUpIfDueAsync(BackupSettings settings, CancellationToken token)
    {
        (KvClient client, OwnFolder folder) = (_driver.Client, _driver.Folder);
        (ScheduleRecord? record, ReadOnlyMemory<byte>? stored) = await BackupRecords.Schedule.ReadAsync(client, token);
        if (Time.GetUtcNow() - record?.Attempted < settings.Every * (record?.Writer == Name ? 1 : 1.5)) return;
        var taker = new BackupTaker(client, folder.Place, settings.ReadKey, settings.Keep, settings.Every, Time)
        {
            CheckFolder = folder.CheckAsync,
            Sign = folder.SignAsync,
        };
        record = record is null ? new(BackupRecords.NewId(client)) : await taker.RunAsync(record with { Writer = Name }, token);
        World.Require(_isDead || record.Failure is not { Code: "Internal" }, $"{record.Failure}");
        Inform($"backup to {record.Place}: {record.Failure?.Message ?? "ok"}");
        await BackupRecords.Schedule.TryWriteAsync(client, stored, record, token);
    }

    private async Task DeactivateAsync()
    {
        bool mayFail = World.Share.HasFaults;
        if (_hasGrains) World.Require(await TryWriteAsync() || mayFail || _isDead, $"the grains of {_region} could not save");
        _hasGrains = false;
    }

    private async Task RequireWholeAsync() => World.Require(
        (await BackupRecords.Restore.ReadAsync(_driver.Client, default)).Record?.HasEnded ?? _region.Settings.Source == StoreSource.None,
        $"{_region} serves a store that is not whole");

    /// <summary>An address is the empty string, or the folder of a store.</summary>
    private sealed record Mounted : BackupSettings
    {
        private readonly RegionSilo _silo;

        public Mounted(BackupSettings settings, RegionSilo silo) : base(settings) => _silo = silo;

        public override IBackupPlace OpenPlace(string address) =>
            new MountedPlace(() => _silo._region.IsAway && !_silo._isDead ? _silo._mountPoint : _silo._share, address);

        public override BackupSource OpenSource() => new(OpenPlace(RestoreFrom!), key: null) { Faults = Faults };
    }
}
