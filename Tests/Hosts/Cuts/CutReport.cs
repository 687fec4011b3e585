using System.Globalization;

namespace Orleans.Raft.Hosts;

/// <summary>
/// How long a cut interrupted the majority, in the slowest group. Each duration is measured from the cut to the first
/// answer to a call that began after the cut.
/// </summary>
internal sealed record CutReport(string Kind, string Silos, TimeSpan FirstWrite, TimeSpan FirstRead)
{
    /// <summary>The majority must serve again within this time.</summary>
    public static readonly TimeSpan Bound = TimeSpan.FromSeconds(2);

    public bool IsLate => FirstWrite > Bound || FirstRead > Bound;

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"time {Kind} {Silos}: first write in every group {FirstWrite.TotalMilliseconds:0} ms after the cut, first "
        + $"linearizable read {FirstRead.TotalMilliseconds:0} ms{(IsLate ? " LATE" : "")}");
}
