using System.Globalization;

namespace Orleans.Raft.Node;

/// <content>Tells when the node's log or engine does not answer.</content>
internal sealed partial class StoreNode
{
    private static readonly TimeSpan HangLimit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// What the node's own log or engine has been waiting for since half a minute; null if nothing. The node should
    /// then be restarted. Waiting for other nodes, for a database, for space or for a replay does not count.
    /// </summary>
    public string? WhyHung =>
        Storage is { NeedsConfirming: false, StalledFor: var stall } && stall >= HangLimit ? DescribeStall() : EngineHang;

    private string? EngineHang => States.Engine?.Engine.Status.Wait is { IsForSpace: false } wait
        && wait.Length >= HangLimit ? Describe(wait) : null;

    private string? EngineLacksSpace =>
        States.Engine?.Engine.Status.Wait is { IsForSpace: true } wait ? Describe(wait) : null;

    /// <summary>
    /// Describes how long the disk, database or engine has been unresponsive; null unless that exceeds its limit. The
    /// node leads no group meanwhile.
    /// </summary>
    public string? DescribeStall()
    {
        TimeSpan stall = Storage.StalledFor;
        if (stall < _options.Replica.StallLimit) return EngineHang;
        return Storage.WaitsFor is { } why
            ? string.Create(CultureInfo.InvariantCulture,
                $"{Name} has waited for its storage for {stall.TotalSeconds:F1} s: {why}")
            : string.Create(CultureInfo.InvariantCulture,
                $"the disk of {Name} has not answered a flush for {stall.TotalSeconds:F1} s");
    }

    private string Describe(EngineWait wait) => string.Create(CultureInfo.InvariantCulture,
        $"the engine of {Name} has waited for {wait.What} for {wait.Length.TotalSeconds:F0} s");
}
