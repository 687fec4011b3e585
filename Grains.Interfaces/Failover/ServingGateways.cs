using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// A client's table of gateways: a grain key for each, and which of them serve. A client cannot address a silo. But
/// Orleans gives the gateways in turn to new keys, and a key keeps its gateway for as long as their connection lasts.
/// Thread-safe.
/// </summary>
/// <remarks>
/// It learns from probes, and from the replies to the client library's batches. It counts cycles of probes and reads no
/// clock, so a pause of the client does not make gateways look lost.
/// </remarks>
/// <param name="probe">Asks the gateway of a grain key for its silo. Null if the call was answered with an error.</param>
internal sealed class ServingGateways(Func<long, Task<GroupReplyMessage?>> probe)
{
    /// <summary>After this many cycles without an answer, new calls prefer other gateways.</summary>
    internal const int SilentCycles = 3;

    /// <summary>After this many cycles without an answer, a gateway's calls are given up, unless it may only be
    /// slow.</summary>
    internal const int LostCycles = 10;

    /// <summary>The last calls of a key that has changed its gateway may have taken the new one. They get time for an election.</summary>
    internal const int GraceCycles = 5;

    /// <summary>Each key takes one of Orleans' 8,192 buckets, which the application's own grains share.</summary>
    private const int Keys = 1024;

    /// <summary>The number of silos to look for if none has said how many there are.</summary>
    private const int UsualSilos = 3;

    private const int MaxSearchPauseCycles = 16, MaxUnnamed = 32;

    private readonly Lock _lock = new();
    private readonly List<Gateway> _known = [];
    private readonly List<(Gateway Gateway, long LostAt)> _changed = [];
    private volatile Gateway[] _best = [];
    private TaskCompletionSource _found = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (long Cycle, int Pause) _nextSearch;
    private long _cycle, _connectionEndedAt = long.MinValue;
    private int _lastKey, _turn;
    private volatile bool _isSiloMissing;

    /// <summary>A deliberate bug: a key counts as unchanged although another silo has answered it.</summary>
    internal bool IgnoresChangedSilos { get; init; }

    /// <summary>Completes when a gateway that serves has answered, since the last <see cref="Forget"/>.</summary>
    public Task Found => Volatile.Read(ref _found).Task;

    /// <inheritdoc cref="Choose(string, int)"/>
    public Gateway? Choose(string? silo = null) => Choose(silo, Interlocked.Increment(ref _turn));

    /// <summary>
    /// The best gateway on a silo. If there is none, the others take turns, and the silo is searched for.
    /// </summary>
    /// <returns>Null if no gateway is known.</returns>
    /// <param name="silo">Null if any gateway will do.</param>
    /// <param name="turn">Successive numbers give all of the best gateways before any comes again.</param>
    public Gateway? Choose(string? silo, int turn)
    {
        Gateway[] best = _best;
        if (silo is not null && FindSilo(best, silo) is { } found) return found;
        if (silo is not null) _isSiloMissing = true;
        return best.Length > 0 ? best[(uint)turn % best.Length] : null;
    }

    /// <summary>Records the reply to a batch, which names the gateway's silo as a probe's answer does.</summary>
    public void NoteReply(Gateway gateway, GroupReplyMessage reply)
    {
        if (gateway.Silo == reply.ServedBy && !gateway.HasMissedReply)
        {
            // A reply without a leader may come from a silo that is cut off, which only a probe can tell.
            if (reply.LeaderSilo == reply.ServedBy) gateway.ServedAt = Volatile.Read(ref _cycle);
            NoteAnswered(gateway);
            return;
        }
        lock (_lock)
        {
            // A gateway that was given up says nothing about the one that has its key now.
            if (!_known.Contains(gateway)) return;
            // The answers are of no use here, and can be large.
            reply = reply with { Answers = [] };
            if (gateway.Reply is null) gateway.Told = reply;
            Learn(gateway.Key,
                gateway.Reply is { } probed && probed.ServedBy != reply.ServedBy ? reply : gateway.Reply);
        }
    }

    /// <summary>
    /// Records that a batch got no reply in time. Other gateways are preferred until this one answers again.
    /// </summary>
    public void NoteMissedReply(Gateway gateway)
    {
        lock (_lock)
        {
            gateway.HasMissedReply = true;
            Rank();
        }
    }

    /// <summary>Records a sign of life. Under load, the answers to calls come even if the probes are too late.</summary>
    public void NoteAnswered(Gateway gateway) => gateway.HeardAt = Volatile.Read(ref _cycle);

    /// <inheritdoc cref="NoteAnswered(Gateway)"/>
    public void NoteAnswered(long key)
    {
        lock (_lock)
            if (_known.Find(known => known.Key == key) is { } gateway) NoteAnswered(gateway);
    }

    /// <summary>Records that a connection has ended. Only a probe's answer could tell whose it was.</summary>
    public void NoteConnectionEnded()
    {
        lock (_lock)
        {
            _connectionEndedAt = _cycle;
            foreach (Gateway unnamed in _known.FindAll(gateway => gateway.Reply is null)) Replace(unnamed);
        }
    }

    /// <summary>Forgets all answers, because no cycles will run for a while. Call it while no call is under
    /// way.</summary>
    public void Forget()
    {
        lock (_lock)
        {
            _cycle += SilentCycles;
            foreach (Gateway gateway in _known) gateway.HeardAt = _cycle - SilentCycles;
            (_best, _found) = ([], new(TaskCreationOptions.RunContinuationsAsynchronously));
        }
    }

    /// <summary>Gives up lost gateways, probes the others, and looks for missing ones.</summary>
    /// <returns>Completes when all probes of this cycle have ended.</returns>
    public Task RunCycleAsync()
    {
        Gateway[] lost;
        long[] keys;
        lock (_lock)
        {
            _cycle++;
            // If no gateway answers and all connections are open, the silos are overloaded or paused.
            bool doesAnotherServe = _known.Exists(gateway => RankOf(gateway) == 0);
            lost = [.. _known.Where(gateway => _cycle - gateway.HeardAt > LostCycles
                    && (doesAnotherServe || _connectionEndedAt >= gateway.HeardAt)),
                .. _changed.Where(one => one.LostAt <= _cycle).Select(one => one.Gateway)];
            _changed.RemoveAll(one => one.LostAt <= _cycle);
            if (_known.RemoveAll(lost.Contains) > 0) _nextSearch = default;
            Rank();
            keys = [.. _known.Where(NeedsProbe).Select(gateway => gateway.Key), .. TakeNewKeys()];
        }
        foreach (Gateway gateway in lost) gateway.Loss.Cancel();
        return Task.WhenAll(keys.Select(ProbeAsync));
    }

    /// <summary>
    /// Probes would cost 64 clients with one caller each a twentieth of their rate, so batches replace most.
    /// </summary>
    private bool NeedsProbe(Gateway gateway) =>
        gateway.ServedAt < _cycle - 1 || gateway.HasMissedReply || _cycle % LostCycles == 0;

    private static Gateway? FindSilo(Gateway[] gateways, string silo)
    {
        foreach (Gateway gateway in gateways)
            if (gateway.Silo == silo) return gateway;
        return null;
    }

    /// <summary>As many new keys as there are silos reach them all. The pause doubles while searches find nothing.</summary>
    private long[] TakeNewKeys()
    {
        Gateway[] serving = [.. _known.Where(gateway => RankOf(gateway) == 0)];
        int silos = serving.Max(gateway => gateway.Reply?.Silos) is > 0 and int told ? told : UsualSilos;
        if ((serving.Length >= silos && !_isSiloMissing) || _cycle < _nextSearch.Cycle) return [];
        _isSiloMissing = false;
        int pause = serving.Length == 0 ? 1 : Math.Clamp(2 * _nextSearch.Pause, 1, MaxSearchPauseCycles);
        _nextSearch = (_cycle + pause, pause);
        // Applications mostly use the keys from 0 up.
        return [.. Enumerable.Range(0, silos).Select(_ => -1L - (_lastKey = (_lastKey + 1) % Keys))];
    }

    private async Task ProbeAsync(long key)
    {
        GroupReplyMessage? reply;
        try
        {
            reply = await probe(key);
        }
        catch (Exception failure) when (failure.IsOfTransport())
        {
            // The cycles count how long the gateway has been silent.
            return;
        }
        lock (_lock) Learn(key, reply);
    }

    private void Learn(long key, GroupReplyMessage? reply)
    {
        Gateway? gateway = _known.Find(known => known.Key == key);
        if (gateway is not null && gateway.Reply?.ServedBy != reply?.ServedBy && !IgnoresChangedSilos)
        {
            Replace(gateway);
            gateway = null;
        }
        // The silent key may have moved to a gateway that is gone, while its former silo still serves.
        if (gateway is null && reply is not null
            && _known.Find(known => known.Reply?.ServedBy == reply.ServedBy && IsSilent(known)) is { } silent)
            Replace(silent);
        // Keys whose silo has no name cannot be told apart, so a few of them are kept until batches have named them.
        if (gateway is null && (reply is null
            ? _known.Count(known => known.Silo is null) < UsualSilos && _known.Count < MaxUnnamed
            : !_known.Exists(known => known.Reply?.ServedBy == reply.ServedBy)))
        {
            _known.Add(gateway = new Gateway(key));
            _nextSearch = default;
        }
        if (gateway is null) return;
        (gateway.Reply, gateway.HeardAt, gateway.HasMissedReply) = (reply, _cycle, false);
        Rank();
        if (RankOf(gateway) == 0) _found.TrySetResult();
    }

    private void Replace(Gateway gateway)
    {
        _known.Remove(gateway);
        _changed.Add((gateway, _cycle + GraceCycles));
        _nextSearch = default;
        Rank();
    }

    /// <summary>A silo that is cut off still serves stale reads, so it is better than one that does not answer.</summary>
    private int RankOf(Gateway gateway) =>
        IsSilent(gateway) || gateway.HasMissedReply ? 2 : gateway.Reply is { IsCutOff: true } ? 1 : 0;

    private bool IsSilent(Gateway gateway) => _cycle - gateway.HeardAt >= SilentCycles;

    private void Rank() => _best = [.. _known.GroupBy(RankOf).MinBy(rank => rank.Key)?.AsEnumerable() ?? []];

    /// <summary>A gateway, for as long as one grain key leads to it.</summary>
    [SuppressMessage("Design", "CA1001", Justification = "Its source has no timer, and calls may use it at any time.")]
    internal sealed class Gateway(long key)
    {
        public long Key => key;

        /// <summary>The last probe's answer. Null if it was an error, as from a call filter.</summary>
        public GroupReplyMessage? Reply { get; set; }

        /// <summary>The reply to a batch, which describes the silo if the probes are answered with errors.</summary>
        public GroupReplyMessage? Told { get; set; }

        public string? Silo => (Reply ?? Told)?.ServedBy;

        public bool IsWitness => (Reply ?? Told)?.IsWitness == true;

        public long HeardAt { get; set; }

        /// <summary>The last cycle in which it has answered a batch as its group's leader.</summary>
        public long ServedAt { get; set; } = -1;

        public bool HasMissedReply { get; set; }

        /// <summary>Is cancelled when the calls that took this gateway will get no answer.</summary>
        public CancellationTokenSource Loss { get; } = new();
    }
}
