using System.Globalization;
using Orleans.Raft.Chaos;

namespace Orleans.Raft.Hosts;

/// <summary>The longest times in which one fault left a client's callers, and its watches, without service.</summary>
/// <param name="Watches">Null if the client had none.</param>
/// <param name="HasResumed">Whether every caller and watch was served in the second half of the fault.</param>
internal sealed record GatewayReport(string Fault, Caller Caller, TimeSpan Calls, TimeSpan? Watches, bool HasResumed)
{
    /// <summary>A bare client is promised only that it leaves a gateway that is cut off from the other silos.</summary>
    public TimeSpan? Bound => Caller switch
    {
        Caller.Store or Caller.Package => TimeSpan.FromSeconds(10),
        Caller.Bare when Fault != "peers" => null,
        _ => TimeSpan.FromSeconds(20),
    };

    public bool IsLate => Calls > Bound || Watches > Bound;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"time {Fault} {Caller}: calls {Calls.TotalSeconds:0.0} s, watches {Watches?.TotalSeconds.ToString("0.0 s", CultureInfo.InvariantCulture) ?? "none"}")
        + (IsLate ? " LATE" : "");
}
