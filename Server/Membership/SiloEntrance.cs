using System.Net;
using Orleans.Raft.Core;

namespace Orleans.Raft.Server;

/// <summary>
/// Prepares a silo's entry into its cluster. It checks that no running silo has the name, and chooses an address that
/// no earlier run had. It also declares crashed silos dead, because Orleans would wait for their answers. These are an
/// earlier run with this name, and silos that died when no other was left to notice. It compares no clocks: a silo is
/// alive if it answers, or if its heartbeat in the table changes.
/// </summary>
/// <param name="own">Where this silo will listen. No other program listens there.</param>
/// <param name="warn">Called with a message if the silo has to wait.</param>
/// <param name="probe">Replaces the attempt to connect to a silo, for tests.</param>
internal sealed class SiloEntrance(IMembershipTable table, NodeName name, IPEndPoint own, TimeProvider time,
    Action<string>? warn = null, Func<IPEndPoint, CancellationToken, Task<ProbeResult>>? probe = null)
{
    /// <summary>How often a silo writes its heartbeat.</summary>
    public static readonly TimeSpan AlivePeriod = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a silo must be silent before one other silo alone may declare it dead. The limit is long because that
    /// other silo may be the one that is cut off. It is also longer than the pause that a silo of version 0.1.0 makes
    /// after an outage of the database: up to 64 s, and 30 s more if a heartbeat hangs.
    /// </summary>
    public static readonly TimeSpan SilenceLimit = 50 * AlivePeriod;

    /// <summary>
    /// How long an active silo must be silent before a new silo takes over its name. The limit can be short, because an
    /// active silo that can reach the table writes a heartbeat at least every 5 s: see
    /// <see cref="HeartbeatMembershipTable"/>.
    /// </summary>
    public static readonly TimeSpan TakeoverLimit = 5 * AlivePeriod;

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(250);

    private readonly Func<IPEndPoint, CancellationToken, Task<ProbeResult>> _probe =
        probe ?? new SiloProbe(time).ConnectAsync;

    /// <summary>The heartbeat that each silo had when this one first read it, and when that was.</summary>
    private readonly Dictionary<SiloAddress, (DateTime Heartbeat, long ReadAt)> _first = [];

    private readonly HashSet<SiloAddress> _living = [];
    private bool _isClusterUp;
    private bool _hasWarned;

    /// <summary>The run that last used this silo's data directory. It counts as ended unless it answers.</summary>
    public SiloAddress? EarlierRun { get; init; }

    /// <summary>How long to wait for a silent silo when no other is up. Default <see cref="SilenceLimit"/>.</summary>
    public TimeSpan SilenceAllowed { get; init; } = SilenceLimit;

    /// <returns>The address of this run of the silo.</returns>
    /// <exception cref="SiloNameTakenException">A running silo has the name.</exception>
    public async Task<SiloAddress> EnterAsync(CancellationToken cancellationToken)
    {
        await table.InitializeMembershipTableAsync(true, cancellationToken);
        SiloAddress address = SiloAddress.New(own, await ChooseGenerationAsync(cancellationToken));
        while (await CheckOthersAsync(address, cancellationToken) is { Count: > 0 } silent)
        {
            if (!_hasWarned) warn?.Invoke(Describe(silent));
            _hasWarned = true;
            await Task.Delay(CheckPeriod, time, cancellationToken);
        }
        return address;
    }

    /// <summary>
    /// Chooses a generation above all others. Orleans numbers a silo's runs by their start times, and treats all but
    /// the highest as dead. If the clock was set back, it would treat the new run as dead.
    /// </summary>
    private async Task<int> ChooseGenerationAsync(CancellationToken cancellationToken)
    {
        MembershipTableData data = await table.ReadAllAsync(cancellationToken);
        int latest = data.Members.Select(m => m.Item1.SiloAddress.Generation).Append(EarlierRun?.Generation ?? 0).Max();
        return Math.Max(SiloAddress.AllocateNewGeneration(), latest + 1);
    }

    /// <summary>Checks every silo that the table does not list as dead.</summary>
    /// <returns>The silent silos that this silo has to wait for.</returns>
    private async Task<List<MembershipEntry>> CheckOthersAsync(SiloAddress address, CancellationToken cancellationToken)
    {
        MembershipEntry[] others = [.. (await ReadTableAsync(cancellationToken)).Members.Select(m => m.Item1)
            .Where(entry => entry.Status != SiloStatus.Dead && !_living.Contains(entry.SiloAddress))];
        ProbeResult[] results =
            await Task.WhenAll(others.Select(entry => ProbeAsync(entry.SiloAddress, cancellationToken)));
        MembershipEntry[] living =
            [.. others.Where((entry, i) => results[i] == ProbeResult.Answered || HasWritten(entry))];
        await NoteLivingAsync(living, cancellationToken);
        List<MembershipEntry> silent = [.. others.Where((entry, i) =>
            results[i] == ProbeResult.Silent && !_living.Contains(entry.SiloAddress))];
        // The silos that are up decide whether the others are dead, and this silo takes part in that once it has
        // entered. Until then only a silent silo that has its name matters.
        if (_isClusterUp) silent.RemoveAll(entry => entry.SiloName != name.Value);
        IEnumerable<MembershipEntry> gone = others.Where((_, i) => results[i] == ProbeResult.Ended)
            .Concat(silent.Where(entry => SilenceOf(entry) > LimitOf(entry)));
        await DeclareDeadAsync([.. gone.Select(entry => entry.SiloAddress).Except(_living)], address,
            cancellationToken);
        return silent;
    }

    private async Task<ProbeResult> ProbeAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        if (silo.Endpoint.Equals(own)) return ProbeResult.Ended;
        ProbeResult result = await _probe(silo.Endpoint, cancellationToken);
        return result == ProbeResult.Silent && silo.Equals(EarlierRun) ? ProbeResult.Ended : result;
    }

    private async Task<MembershipTableData> ReadTableAsync(CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        MembershipTableData data = await table.ReadAllAsync(cancellationToken);
        // While the table did not answer, the other silos could not write their heartbeats either.
        if (time.GetElapsedTime(start) > HeartbeatMembershipTable.WriteLimit) _first.Clear();
        return data;
    }

    private async Task NoteLivingAsync(MembershipEntry[] living, CancellationToken cancellationToken)
    {
        if (living.Length == 0) return;
        // A new silo may answer at a dead silo's address. By then it has marked the old silo as dead in the table.
        MembershipTableData data = await table.ReadAllAsync(cancellationToken);
        foreach (MembershipEntry entry in living.Where(entry =>
            data.TryGet(entry.SiloAddress) is { Item1.Status: not SiloStatus.Dead }))
        {
            if (entry.SiloName == name.Value) throw new SiloNameTakenException(entry);
            _living.Add(entry.SiloAddress);
            _isClusterUp |= entry.Status == SiloStatus.Active;
        }
    }

    /// <summary>Whether a silo has written a heartbeat since this one first read its row.</summary>
    private bool HasWritten(MembershipEntry entry)
    {
        _first.TryAdd(entry.SiloAddress, (entry.IAmAliveTime, time.GetTimestamp()));
        return _first[entry.SiloAddress].Heartbeat != entry.IAmAliveTime;
    }

    private TimeSpan SilenceOf(MembershipEntry entry) => time.GetElapsedTime(_first[entry.SiloAddress].ReadAt);

    /// <summary>The short limit applies only to an active silo, because only active silos write heartbeats.</summary>
    private TimeSpan LimitOf(MembershipEntry entry) =>
        entry.SiloName == name.Value && entry.Status == SiloStatus.Active ? TakeoverLimit : SilenceAllowed;

    private async Task DeclareDeadAsync(HashSet<SiloAddress> gone, SiloAddress address,
        CancellationToken cancellationToken)
    {
        while (gone.Count > 0)
        {
            MembershipTableData data = await table.ReadAllAsync(cancellationToken);
            if (data.Members.FirstOrDefault(m => m.Item1.Status != SiloStatus.Dead && gone.Contains(m.Item1.SiloAddress)
                && !HasWritten(m.Item1)) is not (MembershipEntry entry, string etag)) return;
            entry.Status = SiloStatus.Dead;
            // The vote records which silo declared it dead, and keeps the row from being removed at once for its age.
            entry.AddSuspector(address, time.GetUtcNow().UtcDateTime);
            // This fails if another silo was faster. Then the loop reads what that silo has written.
            await table.UpdateRowAsync(entry, etag, data.Version.Next(), cancellationToken);
        }
    }

    private string Describe(List<MembershipEntry> silent) =>
        $"{name} waits for {string.Join(", ", silent.Select(entry => $"{entry.SiloName} at {entry.SiloAddress.Endpoint}"))}"
        + ", which cannot be reached from here and may still run. A silo that stays silent counts as dead after at most "
        + $"{silent.Max(LimitOf).TotalSeconds} s.";
}

/// <summary>A running silo has the name already.</summary>
internal sealed class SiloNameTakenException(MembershipEntry holder) : OrleansException(
    $"a silo named {holder.SiloName} runs already, at {holder.SiloAddress.Endpoint} on host {holder.HostName}. Two silos "
    + "cannot have one name: stop that one, or give this one another name.");
