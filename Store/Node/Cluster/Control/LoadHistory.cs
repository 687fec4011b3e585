namespace Orleans.Raft.Node;

/// <summary>Smooths a group's reported load. The controller does that, so that a new leader loses nothing.</summary>
internal sealed class LoadHistory
{
    private static readonly TimeSpan Smoothing = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LeastMeasured = TimeSpan.FromSeconds(3);

    private GroupLoad _smooth;
    private TimeSpan _measuredFor;
    private TimeSpan _neededCoreFor;

    public GroupLoad Latest { get; private set; } = new() { IsUnknown = true };

    public TimeSpan QuietFor { get; private set; }

    public GroupLoad Current => _smooth with
    {
        IsUnknown = _measuredFor < LeastMeasured,
        NeedsCore = _neededCoreFor >= Smoothing,
        Advice = Latest.Advice,
    };

    /// <summary>If the report has no load, its operations count as writes.</summary>
    public void Take(GroupReport report) => Latest = report.Load
        ?? new GroupLoad(double.IsFinite(report.OperationsPerSecond) ? report.OperationsPerSecond : 0, 0);

    /// <summary>Begins anew for another range. The former load stands in until the first measurement.</summary>
    public void Restart() => _measuredFor = _neededCoreFor = TimeSpan.Zero;

    /// <param name="isLost">Whether the group has long been without a leader.</param>
    public void Advance(TimeSpan passed, bool isLost)
    {
        if (isLost) Latest = default;
        if (Latest.IsUnknown || passed <= TimeSpan.Zero) return;
        _measuredFor += passed;
        double weight = Math.Min(1, Math.Max(passed / _measuredFor, passed / Smoothing));
        _smooth = new GroupLoad(
            double.Lerp(_smooth.Writes, Latest.Writes, weight), double.Lerp(_smooth.Reads, Latest.Reads, weight));
        _neededCoreFor = Latest.NeedsCore ? _neededCoreFor + passed : TimeSpan.Zero;
        QuietFor = _smooth.Total < GroupLoad.Quiet ? QuietFor + passed : TimeSpan.Zero;
    }
}
