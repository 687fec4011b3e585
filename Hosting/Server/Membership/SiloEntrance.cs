using System.Net;
using Orleans.Raft.Core;

namespace Orleans.Raft.Server;

/// <summary>
/// Runs the steps that come before a silo joins its cluster. It checks that no running silo has the same name, and
/// chooses a silo address that no earlier run has used. It also marks crashed silos as dead, because Orleans would
/// otherwise wait for them to answer. A crashed silo may be an earlier run of this silo, or a silo that died when no
/// other silo was running to notice. Clocks are never compared: a silo counts as alive if it accepts a connection or if
/// its heartbeat in the membership table changes. A silo that does neither is called unheard.
/// </summary>
/// <param name="own">The endpoint on which this silo will listen. No other process may be listening on it.</param>
/// <param name="warn">Called with a message if the silo has to wait.</param>
/// <param name="probe">Replaces the attempt to connect to a silo, for tests.</param>
internal sealed class SiloEntrance(IMembershipTable table, NodeName name, IPEndPoint own, TimeProvider time,
    Action<string>? warn = null, Func<IPEndPoint, CancellationToken, Task<ProbeResult>>? probe = null)
{
    /// <summary>How often a silo writes its heartbeat.</summary>
    public static readonly TimeSpan AlivePeriod = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a silo must be unheard before a single vote is enough to declare it dead. The limit is long because the
    /// voting silo may itself be cut off from the cluster.
    /// </summary>
    public static readonly TimeSpan UnheardLimit = 50 * AlivePeriod;

    /// <summary>
    /// How long an active silo must be unheard before a new silo takes over its name. The limit can be short, because
    /// an active silo that can reach the table writes a heartbeat at least every 5 s: see
    /// <see cref="HeartbeatMembershipTable"/>.
    /// </summary>
    public static readonly TimeSpan TakeoverLimit = 5 * AlivePeriod;

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(250);

    private readonly Func<IPEndPoint, CancellationToken, Task<ProbeResult>> _probe =
        probe ?? new SiloProbe(time).ConnectAsync;

    /// <summary>
    /// For each other silo, the first heartbeat value that this silo read, and the time of that read.
    /// </summary>
    private readonly Dictionary<SiloAddress, (DateTime Heartbeat, long ReadAt)> _first = [];

    private readonly HashSet<SiloAddress> _living = [];
    private bool _isClusterUp;
    private bool _hasWarned;

    /// <summary>
    /// The address of the previous run that used this silo's data directory. That run is considered dead unless it
    /// answers.
    /// </summary>
    public SiloAddress? EarlierRun { get; init; }

    /// <summary>
    /// How long to wait for an unheard silo when no active silo is known to be alive. Default
    /// <see cref="UnheardLimit"/>.
    /// </summary>
    public TimeSpan UnheardAllowed { get; init; } = UnheardLimit;

    /// <returns>The address of this run of the silo.</returns>
    /// <exception cref="SiloNameTakenException">A running silo has the name.</exception>
    public async Task<SiloAddress> EnterAsync(CancellationToken cancellationToken)
    {
        await table.InitializeMembershipTableAsync(true, cancellationToken);
        SiloAddress address = SiloAddress.New(own, await ChooseGenerationAsync(cancellationToken));
        while (await CheckOthersAsync(address, cancellationToken) is { Count: > 0 } unheard)
        {
            if (!_hasWarned) warn?.Invoke(Describe(unheard));
            _hasWarned = true;
            await Task.Delay(CheckPeriod, time, cancellationToken);
        }
        return address;
    }

    /// <summary>
    /// Chooses a generation number higher than any used before. Orleans derives the generation from the start time, and
    /// treats all runs of a silo as dead except the one with the highest generation. With Orleans' own number, a new
    /// run would be treated as dead after the clock was set back.
    /// </summary>
    private async Task<int> ChooseGenerationAsync(CancellationToken cancellationToken)
    {
        MembershipTableData data = await table.ReadAllAsync(cancellationToken);
        int latest = data.Members.Select(m => m.Item1.SiloAddress.Generation).Append(EarlierRun?.Generation ?? 0).Max();
        return Math.Max(SiloAddress.AllocateNewGeneration(), latest + 1);
    }

    /// <summary>Checks every silo that the table does not list as dead.</summary>
    /// <returns>The unheard silos that this silo has to wait for.</returns>
    private async Task<List<MembershipEntry>> CheckOthersAsync(SiloAddress address, CancellationToken cancellationToken)
    {
        MembershipEntry[] others = [.. (await ReadTableAsync(cancellationToken)).Members.Select(m => m.Item1)
            .Where(entry => entry.Status != SiloStatus.Dead && !_living.Contains(entry.SiloAddress))];
        ProbeResult[] results =
            await Task.WhenAll(others.Select(entry => ProbeAsync(entry.SiloAddress, cancellationToken)));
        MembershipEntry[] living =
            [.. others.Where((entry, i) => results[i] == ProbeResult.Answered || HasWritten(entry))];
        await NoteLivingAsync(living, cancellationToken);
        List<MembershipEntry> unheard = [.. others.Where((entry, i) =>
            results[i] == ProbeResult.NoAnswer && !_living.Contains(entry.SiloAddress))];
        // If the cluster is up, leave unheard silos to its normal failure detection, in which this silo takes part
        // after joining. Wait only for an unheard silo that has the same name as this silo.
        if (_isClusterUp) unheard.RemoveAll(entry => entry.SiloName != name.Value);
        IEnumerable<MembershipEntry> gone = others.Where((_, i) => results[i] == ProbeResult.Ended)
            .Concat(unheard.Where(entry => UnheardFor(entry) > LimitOf(entry)));
        await DeclareDeadAsync([.. gone.Select(entry => entry.SiloAddress).Except(_living)], address,
            cancellationToken);
        return unheard;
    }

    private async Task<ProbeResult> ProbeAsync(SiloAddress silo, CancellationToken cancellationToken)
    {
        if (silo.Endpoint.Equals(own)) return ProbeResult.Ended;
        ProbeResult result = await _probe(silo.Endpoint, cancellationToken);
        return result == ProbeResult.NoAnswer && silo.Equals(EarlierRun) ? ProbeResult.Ended : result;
    }

    private async Task<MembershipTableData> ReadTableAsync(CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        MembershipTableData data = await table.ReadAllAsync(cancellationToken);
        // A slow read suggests a table outage, during which other silos could not write their heartbeats either.
        // Restart the measurement of how long they are unheard.
        if (time.GetElapsedTime(start) > HeartbeatMembershipTable.WriteLimit) _first.Clear();
        return data;
    }

    private async Task NoteLivingAsync(MembershipEntry[] living, CancellationToken cancellationToken)
    {
        if (living.Length == 0) return;
        // The probe may have been answered by a new silo at a dead silo's endpoint. The new silo would already have
        // marked the old silo as dead, so read the table again.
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

    private TimeSpan UnheardFor(MembershipEntry entry) => time.GetElapsedTime(_first[entry.SiloAddress].ReadAt);

    /// <summary>
    /// How long a silo may stay unheard. The short takeover limit applies only if it has this silo's name and is
    /// active, because only active silos write heartbeats.
    /// </summary>
    private TimeSpan LimitOf(MembershipEntry entry) =>
        entry.SiloName == name.Value && entry.Status == SiloStatus.Active ? TakeoverLimit : UnheardAllowed;

    private async Task DeclareDeadAsync(HashSet<SiloAddress> gone, SiloAddress address,
        CancellationToken cancellationToken)
    {
        while (gone.Count > 0)
        {
            MembershipTableData data = await table.ReadAllAsync(cancellationToken);
            if (data.Members.FirstOrDefault(m => m.Item1.Status != SiloStatus.Dead && gone.Contains(m.Item1.SiloAddress)
                && !HasWritten(m.Item1)) is not (MembershipEntry entry, string etag)) return;
            entry.Status = SiloStatus.Dead;
            // The vote records which silo made the decision. Its timestamp also keeps the cleanup of old rows from
            // removing this row immediately.
            entry.AddSuspector(address, time.GetUtcNow().UtcDateTime);
            // This fails if another silo was faster. Then the loop reads what that silo has written.
            await table.UpdateRowAsync(entry, etag, data.Version.Next(), cancellationToken);
        }
    }

    private string Describe(List<MembershipEntry> unheard) =>
        $"{name} waits for "
        + string.Join(", ", unheard.Select(entry => $"{entry.SiloName} at {entry.SiloAddress.Endpoint}"))
        + ", which cannot be reached from here but may still be running. Such a silo counts as dead after at most "
        + $"{unheard.Max(LimitOf).TotalSeconds} s.";
}

/// <summary>Thrown when a running silo already has the name of the starting silo.</summary>
internal sealed class SiloNameTakenException(MembershipEntry holder) : OrleansException(
    $"a silo named {holder.SiloName} is already running at {holder.SiloAddress.Endpoint} on host {holder.HostName}. "
    + "Two silos cannot share a name: stop the other silo, or rename this one.");
